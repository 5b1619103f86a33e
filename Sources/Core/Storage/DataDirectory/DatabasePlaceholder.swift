package import StorageIO

/// The text file at `member/snap/db` of a member that has no database of etcd.
///
/// Start scripts take a dir without that file for empty, and remove its member from the cluster.
/// The file must have bytes, because bbolt opens an empty file as an empty database.
package enum DatabasePlaceholder {
    /// The text is a file format, and must not change.
    private static let bytes = Array(
        """
        kvd placeholder: this file is not a database, and a copy of it is not a backup.
        It shows start scripts that the data dir holds a member.
        Make backups with `etcdctl snapshot save` or `kvctl backup`.

        """.utf8)

    /// Whether the file is a placeholder. Damage to less than half of it changes nothing.
    package static func exists(at path: String, _ storage: some FileStorage) -> Bool {
        (try? check(path, storage)) ?? false
    }

    /// As `exists`, but throws if the file cannot be read.
    package static func check(_ path: String, _ storage: some FileStorage) throws(StorageError)
        -> Bool
    {
        guard try storage.kind(of: path) == .file else { return false }
        let found = try storage.open(path, for: .reading).read(count: bytes.count, at: 0)
        return 2 * zip(found, bytes).count { $0 == $1 } > found.count
    }

    /// Returns the error message for a tool that was given a placeholder to read.
    package static func refusal(of path: String) -> String {
        "\(path) is kvd's placeholder for etcd's database, and holds no data. Use a file of "
            + "`etcdctl snapshot save` or `kvctl backup`, or the member's whole data dir."
    }

    /// Creates the file durably, unless a file has its name. A crash never leaves an empty one.
    package static func create(in directory: DataDirectory<some FileStorage>) throws(StorageError) {
        let (path, storage) = (EtcdDatabaseName.etcdsPath(in: directory.path), directory.storage)
        guard try storage.kind(of: path) == nil else { return }
        let file = try storage.open("\(path).tmp", for: .replacing)
        try file.write(bytes, at: 0)
        try file.sync()
        try storage.rename("\(path).tmp", to: path)
        try storage.syncDirectory(directory.snapPath)
    }
}
