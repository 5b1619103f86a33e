package import StorageIO

/// etcd 3's database in a data dir whose cluster does not continue its data.
///
/// While `snap/db` exists, the first releases of kvd skip entries that they do not know. So the
/// file gets another name before the log gets an entry that they must stop at.
extension DataDirectory {
    package static func unusedEtcdDatabasePath(in path: String) -> String {
        "\(path)/member/snap/db.unused"
    }

    private var etcdDatabasePath: String { "\(snapPath)/db" }

    package var hasEtcdDatabase: Bool { (try? storage.kind(of: etcdDatabasePath)) == .file }

    package func setEtcdDatabaseAside() throws(StorageError) {
        try storage.rename(etcdDatabasePath, to: Self.unusedEtcdDatabasePath(in: path))
        try storage.syncDirectory(snapPath)
    }
}
