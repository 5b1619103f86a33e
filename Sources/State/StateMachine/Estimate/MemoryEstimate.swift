package import RaftModel
package import V3Model
import V3Store

/// Estimates the memory of a state that is too large to load, from its records and entries in their
/// order. It takes a few megabytes itself. Its figures are for messages, and decide nothing.
///
/// It assumes that each write succeeds, because it lacks the values to compare.
package struct MemoryEstimate: Sendable {
    // The usual cost of each, beside names and values. `MemoryCost` has the upper bounds.
    private static let versionBytes = 72
    private static let leafBytes = 76
    private static let nodeBytes = 112
    /// With the table of its first children.
    private static let directoryBytes = 224
    private static let expiryBytes = 96
    private static let marksMax = 4096
    /// The buffers of any load hold a record of this size.
    private static let smallRecordBytes = 1 << 20

    /// The most that the state takes at any time of its load.
    package private(set) var peakBytes = 0
    private var v2 = KeySample()
    private var v3 = KeySample()
    /// That of the last v2 key that an entry has added.
    private var lastPath: [UInt8] = []
    /// The memory that no later entry is known to free.
    private var otherBytes = 0
    private var bufferBytes = 0
    /// All versions and changes of v3, and the part of them that compactions have freed.
    private var (writtenBytes, freedBytes) = (0, 0)
    private var revision: Int64 = 1
    /// The `freedBytes` after a compaction at each of some revisions.
    private var marks: [(revision: Int64, freedBytes: Int)] = []
    private var markDistance: Int64 = 1

    package init() {}

    /// The memory at the end, without v3's history.
    package var compactedBytes: Int {
        otherBytes + v2.totalBytes + v3.totalBytes + v3.keyCount * Self.leafBytes
    }

    /// Whether a compaction would free a megabyte or more.
    package var hasHistory: Bool { writtenBytes - v3.totalBytes >= 1 << 20 }

    /// See `MemberState.reservedBytes`.
    package var reservedBytes: Int { v3.keyCount * MemoryCost.deletion }

    // MARK: Snapshots

    /// - Parameter temporaryBytes: are needed only while `bytes` are loaded.
    package mutating func add(bytes: Int, temporaryBytes: Int = 0) {
        otherBytes += bytes
        notePeak(adding: temporaryBytes)
    }

    /// A replay copies a large value three times, and a page of etcd's can hold four.
    package mutating func addBuffers(forRecord bytes: Int) {
        if bytes > Self.smallRecordBytes { bufferBytes = max(bufferBytes, 4 * bytes) }
    }

    package mutating func addLease() { add(bytes: MemoryCost.lease) }

    package mutating func add(
        _ kv: KeyValue, at main: Int64, isDeletion: Bool, compactRevision: Int64
    ) {
        advance(to: main)
        kv.withFields {
            if isDeletion { return delete($0.key) }
            addBuffers(forRecord: $0.value.count)
            put($0.key, valueBytes: $0.value.count, lease: $0.lease)
        }
        if main < compactRevision { freedBytes = writtenBytes - v3.totalBytes }
        notePeak()
    }

    /// - Parameter valueBytes: nil for a directory.
    mutating func addNode(_ path: [UInt8], valueBytes: Int?, expiration: Int64) {
        let nameBytes = path.count - (path.lastIndex(of: UInt8(ascii: "/")) ?? 0)
        let expiryBytes = expiration == 0 ? 0 : Self.expiryBytes + path.count
        let ownBytes = valueBytes.map { Self.nodeBytes + $0 } ?? Self.directoryBytes
        let bytes = ownBytes + nameBytes + expiryBytes
        addBuffers(forRecord: valueBytes ?? 0)
        path.withUnsafeBytes { v2.set($0, bytes: bytes, tag: expiration) }
        notePeak()
    }

    /// The next changes belong to this revision.
    package mutating func advance(to next: Int64) {
        guard next > revision, next <= RevisionBuilder.revisionMax else { return }
        defer { revision = next }
        guard revision - (marks.last?.revision ?? 0) >= markDistance else { return }
        marks.append((revision, writtenBytes - v3.totalBytes))
        guard marks.count > Self.marksMax else { return }
        marks = stride(from: 0, to: marks.count, by: 2).map { marks[$0] }
        markDistance *= 2
    }

    private mutating func notePeak(adding bytes: Int = 0) {
        let historyBytes = max(0, writtenBytes - freedBytes - v3.totalBytes)
        peakBytes = max(peakBytes, compactedBytes + historyBytes + bufferBytes + bytes)
    }

    // MARK: Entries

    /// - Parameter skipsThrough: see `V3View.skipsThrough`.
    package mutating func add(_ entry: Entry, skipsThrough: UInt64) {
        guard entry.kind == .normal else { return }
        switch LogCommand(entry.data) {
        case .v2:
            entry.data.withUnsafeBytes { bytes in
                if let request = try? RequestView.decode(bytes) { add(request, at: entry.index) }
            }
        case .v3 where entry.index > skipsThrough:
            if let command = try? V3Entry.decode(entry.data).command { add(command) }
        default: break
        }
        notePeak()
    }

    private mutating func add(_ request: RequestView, at index: UInt64) {
        let path = Array(request.path)
        switch request.method {
        case .put where request.mayAddKeys, .post:
            let name = request.method == .post ? path + "/\(index)".utf8 : path
            addParents(of: name)
            addNode(name, valueBytes: request.value.count, expiration: request.expiration)
        case .delete:
            v2.set(request.path, bytes: 0)
            if request.recursive { v2.remove(from: path + "/".utf8, to: path + "0".utf8) }
        case .sync: v2.removeTagged { $0 <= request.time }
        default: break
        }
    }

    /// Counts the directories that the last path lacks, all under the name of the deepest.
    private mutating func addParents(of path: [UInt8]) {
        let slash = UInt8(ascii: "/")
        let sharedCount = zip(path, exchange(&lastPath, with: path)).prefix { $0 == $1 }.count
        guard let end = path.lastIndex(of: slash), end >= sharedCount else { return }
        let bytes = path[sharedCount...].count { $0 == slash } * Self.directoryBytes
        path[..<end].withUnsafeBytes { v2.set($0, bytes: max(bytes, v2.bytes(of: $0))) }
    }

    private mutating func add(_ command: V3Command) {
        switch command {
        case .put(let request): addRevision(.put(request))
        case .deleteRange(let request): addRevision(.deleteRange(request))
        case .txn(let request): addRevision(.txn(request))
        case .leaseGrant: addLease()
        case .leaseRevoke(let request):
            otherBytes = max(0, otherBytes - MemoryCost.lease)
            addDeletions(v3.removeTagged { $0 == request.id })
        case .compaction(let request) where request.revision >= revision:
            freedBytes = writtenBytes - v3.totalBytes
        case .compaction(let request):
            let mark = marks.last { $0.revision <= request.revision }
            freedBytes = max(freedBytes, mark?.freedBytes ?? 0)
        default: break
        }
    }

    private mutating func addRevision(_ operation: RequestOp) {
        advance(to: revision + 1)
        add(operation)
    }

    private mutating func add(_ operation: RequestOp) {
        switch operation {
        case .put(let request) where request.ignoreValue:
            writtenBytes += request.key.withUnsafeBytes { v3.bytes(of: $0) } + MemoryCost.change
        case .put(let request):
            request.key.withUnsafeBytes {
                put($0, valueBytes: request.value.count, lease: request.lease)
            }
        case .deleteRange(let request) where request.range.isSingleKey:
            request.key.withUnsafeBytes { delete($0) }
        case .deleteRange(let request):
            let end = request.range.isOpenEnded ? nil : request.rangeEnd
            addDeletions(v3.remove(from: request.key, to: end))
        case .txn(let request):
            let before = writtenBytes
            for operation in request.success { add(operation) }
            if writtenBytes == before { for operation in request.failure { add(operation) } }
        case .range, .empty: break
        }
    }

    private mutating func put(_ key: UnsafeRawBufferPointer, valueBytes: Int, lease: Int64) {
        let leaseBytes = lease == 0 ? 0 : MemoryCost.lease + key.count
        let bytes = Self.versionBytes + key.count + valueBytes + leaseBytes
        v3.set(key, bytes: bytes, tag: lease)
        writtenBytes += bytes + MemoryCost.change
    }

    private mutating func delete(_ key: UnsafeRawBufferPointer) {
        v3.set(key, bytes: 0)
        addDeletions(1)
    }

    /// A deleted key keeps its place in a leaf until a compaction.
    private mutating func addDeletions(_ count: Int) {
        writtenBytes += count * (MemoryCost.change + Self.leafBytes)
    }
}
