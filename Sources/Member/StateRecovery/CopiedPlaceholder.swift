package import Platform
import Storage
package import StorageIO

/// Finds a `DatabasePlaceholder` that was copied beside a log in etcd's format, as by a backup job
/// that runs `etcdctl backup` and copies `member/snap/db`. Such a dir would give an empty v3 store.
package enum CopiedPlaceholder {
    /// Throws if the dir has a placeholder, although kvd has never run there. Changes nothing.
    package static func check(
        memberPath: String, walPath: String, _ storage: some FileStorage,
        within memory: MemoryCeiling
    ) throws(RecoveryError) {
        let path = EtcdDatabaseName.current.path(in: "\(memberPath)/snap")
        guard DatabasePlaceholder.exists(at: path, storage),
            (try? storage.kind(of: "\(memberPath)/vote")) == nil
        else { return }
        let scan = try LogScan.survey(walPath, storage: storage, within: memory) {
            $0.marker == nil
        }
        guard let scan, !scan.isCutShort, scan.segments.allSatisfy({ $0.writer != .kvd }) else {
            return
        }
        throw RecoveryError(
            "etcdserver",
            "\(DatabasePlaceholder.refusal(of: path)) If only v2 was in use, remove the file"
        )
    }
}
