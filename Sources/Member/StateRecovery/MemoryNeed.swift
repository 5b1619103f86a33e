import EtcdFiles
package import Platform
import RaftModel
package import StateMachine
import Storage
package import StorageIO

/// The memory that data need which a `MemoryCeiling` has refused, as a sentence for the operator.
package struct MemoryNeed: Sendable, CustomStringConvertible {
    /// An empty member, and the buffers of a load.
    private static let memberBytes = 14 << 20
    /// `--max-memory-bytes` takes no less.
    private static let limitBytesMin = 32 << 20

    private let bytes: Int
    private let compactedBytes: Int
    private let reservedBytes: Int

    /// - Parameter limitBytes: the limit that was too small.
    package init(_ estimate: MemoryEstimate, limitBytes: Int) {
        func limit(for stateBytes: Int) -> Int {
            stateBytes + Self.memberBytes + MemoryCeiling.marginBytes(of: stateBytes)
        }
        bytes = max(limit(for: estimate.peakBytes), limitBytes + limitBytes / 16)
        compactedBytes = estimate.hasHistory ? limit(for: estimate.compactedBytes) : bytes
        reservedBytes = estimate.reservedBytes
    }

    /// The advised limits keep a member below 65 %, where it begins to warn.
    package var description: String {
        let advised = [bytes, compactedBytes].map {
            max(Self.limitBytesMin, ($0 + reservedBytes) / 5 * 8)
        }
        return """
            They need about \(bytes >> 20) MB, and about \(compactedBytes >> 20) MB after a \
            compaction. With room for writes, that is a limit of \(advised[0] >> 20) MB, or of \
            \(advised[1] >> 20) MB
            """
    }
}

extension MemoryEstimate {
    /// Reads a snapshot of kvd.
    package init(snapshot path: String, storage: some FileStorage) throws {
        self = try Self.survey(path, storage).estimate
    }

    /// Reads the files that a start loads. Takes no lock.
    ///
    /// - Parameter holdsLog: whether the start keeps all entries in memory.
    package init(
        dataDirectory: String, walPath: String, holdsLog: Bool, within memory: MemoryCeiling,
        storage: some FileStorage
    ) throws {
        self.init()
        let directory = DataDirectory.unlocked(dataDirectory, storage: storage, walPath: walPath)
        var (base, hasV3, skipsThrough) = try addNewestSnapshot(in: directory)
        if !hasV3,
            let source = try EtcdImport(
                snapPath: directory.snapPath, walPath: walPath, after: base, storage: storage,
                within: memory),
            source.fate == .imported
        {
            skipsThrough = try addEtcdDatabase(
                source.databasePath, within: memory, storage: storage)
        }
        var logBytes = 0
        _ = try LogScan.run(walPath, storage: storage, from: base.index, within: memory) { record in
            guard record.isIntact, record.type == .entry, let view = try? EntryView(record.data),
                view.index > base.index
            else { return true }
            let bytes = record.frameBytes
            logBytes += bytes + MemoryLayout<Entry>.stride
            addBuffers(forRecord: bytes)
            // Decoding copies a value twice. An entry that is too large for that counts whole.
            if (try? memory.requireStep(2 * bytes)) == nil {
                add(bytes: bytes)
            } else if let entry = try? Entry.decode(record.data) {
                add(entry, skipsThrough: skipsThrough)
            }
            return true
        }
        if holdsLog { add(bytes: 0, temporaryBytes: logBytes) }
    }

    private mutating func addNewestSnapshot(
        in directory: DataDirectory<some FileStorage>
    ) throws -> (EtcdImport.Base, hasV3: Bool, skipsThrough: UInt64) {
        let snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        for name in try snapshots.list() {
            let base = EtcdImport.Base(index: name.index, isOwn: name.format == .kvd)
            guard base.isOwn else {
                addEtcdStore(jsonBytes: snapshots.fileBytes(of: name))
                return (base, false, 0)
            }
            if let survey = try? Self.survey(snapshots.path(of: name), directory.storage) {
                self = survey.estimate
                return (base, try snapshots.open(name).header.hasV3, survey.skipsThrough)
            }
        }
        return (EtcdImport.Base(index: 0, isOwn: false), false, 0)
    }

    private static func survey(_ path: String, _ storage: some FileStorage) throws -> StateSurvey {
        let reader = try SnapshotReader(path, storage: storage)
        var survey = StateSurvey()
        while let piece = try reader.next() { try survey.append(piece) }
        return survey
    }
}
