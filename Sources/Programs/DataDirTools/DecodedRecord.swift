import ProtoWire
import RaftModel
import StateMachine
import Storage

/// The decoded content of a log record.
struct DecodedRecord {
    enum Content {
        case metadata(WALMetadata)
        case entry(term: UInt64, index: UInt64, EntryContent)
        case state(HardState)
        /// The rolling crc. kvd's batches begin with one that is also a marker.
        case crc(WALMarker?)
        case snapshot(WALSnapshotRecord)
        case unreadable(String)
    }

    enum EntryContent {
        /// The first entry of a new leader.
        case nothing
        case command(Request)
        case hashReport(HashReport)
        case confChange(ConfChange)
        case v3(V3Description)
        /// Data of neither API.
        case foreign([UInt8], problem: String)
    }

    var record: LogRecord
    var content: Content

    init(_ record: LogRecord) {
        self.record = record
        do throws(WireError) { content = try Self.decode(record) } catch {
            content = .unreadable("\(error)")
        }
    }

    private static func decode(_ record: LogRecord) throws(WireError) -> Content {
        switch record.type {
        case .metadata: return .metadata(try WALMetadata.decode(record.data))
        case .state: return .state(try HardState.decode(record.data))
        case .crc: return .crc(record.marker)
        case .snapshot: return .snapshot(try WALSnapshotRecord.decode(record.data))
        case .entry:
            let entry = try Entry.decode(record.data)
            return .entry(term: entry.term, index: entry.index, content(of: entry))
        }
    }

    private static func content(of entry: Entry) -> EntryContent {
        guard !entry.data.isEmpty else { return .nothing }
        do throws(WireError) {
            if entry.kind == .confChange {
                return .confChange(try ConfChange.decode(entry.data))
            }
            if let description = V3Description(entry: entry.data) { return .v3(description) }
            return try entry.data.withUnsafeBufferPointer { bytes throws(WireError) in
                let view = try RequestView.decode(UnsafeRawBufferPointer(bytes))
                guard view.method != .unknown else {
                    return .foreign(entry.data, problem: "its method is not a v2 API method")
                }
                if let report = HashReport(view) { return .hashReport(report) }
                return .command(Request(view))
            }
        } catch {
            return .foreign(entry.data, problem: "\(error)")
        }
    }

    /// The index of an entry or a snapshot record.
    var index: UInt64? {
        switch content {
        case .entry(_, let index, _): index
        case .snapshot(let snapshot): snapshot.index
        case .metadata, .state, .crc, .unreadable: nil
        }
    }

    var isConfChange: Bool {
        if case .entry(_, _, .confChange) = content { true } else { false }
    }

    /// The name under which the summary counts an entry.
    var entryKind: String? {
        guard case .entry(_, _, let content) = content else { return nil }
        return switch content {
        case .nothing: "empty"
        case .command(let request): "\(request.method.word)"
        case .hashReport: "HASH"
        case .confChange: "confchange"
        case .v3(let description): "v3 \(description.name)"
        case .foreign: "foreign"
        }
    }
}

extension WALRecordType {
    var name: String {
        switch self {
        case .metadata: "metadata"
        case .entry: "entry"
        case .state: "state"
        case .crc: "crc"
        case .snapshot: "snapshot"
        }
    }
}
