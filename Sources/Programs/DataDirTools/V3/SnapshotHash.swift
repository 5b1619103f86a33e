import StateMachine
import StateRecovery
package import StorageIO
import V3Model
import V3Store

/// etcd's HashKV of the v3 keys in a snapshot file of etcd or kvd.
package struct SnapshotHash {
    package let hash: UInt32
    package let revision: Int64
    package let compactRevision: Int64

    /// - Parameter revision: 0 for the newest.
    package init(_ path: String, at revision: Int64, _ storage: some FileStorage) throws(DumpError)
    {
        let keys = try Progress(nil).readSnapshot(path, storage).image.v3.keys
        self.revision = revision > 0 ? revision : keys.revision
        compactRevision = keys.compactRevision
        do throws(V3Error) { hash = try keys.hashKV(at: revision) } catch {
            let first = max(1, keys.compactRevision)
            throw DumpError("\(error.message). \(path) has revisions \(first) to \(keys.revision).")
        }
    }
}
