import EtcdFiles
import StateMachine
package import StorageIO
import V2Store
import V3Model
import V3Store

/// A key, or a directory of v2, at one time.
package struct KeyVersion: Equatable, Sendable {
    /// nil for a directory.
    package var value: [UInt8]?
    /// The revision or index of its last write.
    package var modified: UInt64
    /// The lease of a v3 key, or 0.
    package var lease: Int64
    /// The wall time at which a v2 key expires, in Unix nanoseconds, or nil.
    package var expiration: Int64?
    /// Whether the v2 API has put U+FFFD in the place of bytes that are not UTF-8.
    package var isKeyLossy = false
    package var isValueLossy = false

    package init(value: [UInt8]?, modified: UInt64, lease: Int64 = 0, expiration: Int64? = nil) {
        (self.value, self.modified) = (value, modified)
        (self.lease, self.expiration) = (lease, expiration)
    }
}

/// The clients' keys of one API at an earlier point, from a data dir, an archive or a backup.
package struct PastKeys: Sendable {
    package var keys: [[UInt8]: KeyVersion]
    /// The revision of v3, or the index of v2.
    package var number: UInt64
    /// The directories of v2 that had a TTL, and are not among `keys`.
    package var expiringDirectories: Set<[UInt8]> = []
    /// The keys of v2 whose TTL at that point is unknown, because a refresh has replaced it.
    package var refreshed: Set<[UInt8]> = []
    /// Sentences for the operator.
    package var notes: [String] = []

    package init(keys: [[UInt8]: KeyVersion], number: UInt64) {
        (self.keys, self.number) = (keys, number)
    }

    /// - Parameter lineage: the point must be in this past. With nil it can be of any cluster.
    package init(
        from path: String, wal: String?, at point: RestorePoint, of lineage: Lineage? = nil,
        isV3: Bool, storage: some FileStorage, where isWanted: ([UInt8]) -> Bool
    ) throws(DumpError) {
        if try storage.lookUp(path) == .file, point != .end {
            guard case .revision = point else {
                throw .usage("\(path) is a backup of one point in time. Omit --to.")
            }
        }
        guard isV3 || !DatabaseContents.recognizes(path, storage: storage) else {
            throw DumpError(
                "\(path) is in the format of etcd 3, which has no v2 keys. Give a data dir, the "
                    + "archive or a file from kvctl backup.")
        }
        var restoration = Restoration()
        (restoration.source, restoration.walDirectory, restoration.restorePoint) = (
            path, wal, point
        )
        restoration.lineage = lineage
        let (state, notes) = try restoration.load(storage, Progress(nil))
        // The `.snap` of an etcd 3 would pass for an empty key space.
        if isV3, !state.usesV3, try storage.lookUp(path) == .file {
            throw DumpError(
                "\(path) has no v3 data. Give a data dir, the archive or a file from `etcdctl "
                    + "snapshot save`.")
        }
        (keys, self.notes) = ([:], notes)
        let view = state.v3.view.keys
        number = isV3 ? UInt64(clamping: view.revision) : state.storeIndex
        if isV3 { add(view, isWanted) } else { add(state, isWanted) }
    }

    private mutating func add(_ view: RevisionView, _ isWanted: ([UInt8]) -> Bool) {
        var cursor = view.keys(in: .all, at: view.revision)
        while let kv = cursor.next() {
            let key = Array(kv.key)
            guard isWanted(key) else { continue }
            keys[key] = KeyVersion(
                value: Array(kv.value), modified: UInt64(clamping: kv.modRevision), lease: kv.lease)
        }
    }

    private mutating func add(_ state: MemberState, _ isWanted: ([UInt8]) -> Bool) {
        var paths = NodePaths(state.v2Store.image)
        while let (path, node) = paths.next() {
            let key = Array(path.dropFirst(2))
            guard path.starts(with: "/1/".utf8) else { continue }
            guard isWanted(key) else {
                if node.isDirectory, node.expiration != 0 { expiringDirectories.insert(key) }
                continue
            }
            let end = TimeToLive.shifted(node.expiration, by: state.clock.wallOffset)
            keys[key] = KeyVersion(
                value: node.isDirectory ? nil : node.withValue { Array($0) },
                modified: node.modifiedIndex, expiration: node.expiration == 0 ? nil : end)
        }
    }
}
