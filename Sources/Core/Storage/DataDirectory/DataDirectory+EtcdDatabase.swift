package import StorageIO

extension DataDirectory {
    package var etcdDatabases: [EtcdDatabaseName] { EtcdDatabaseName.all(in: snapPath, storage) }

    /// Replaces no database, which can be the only copy of its keys. A second imported one counts
    /// as unused, and a further unused one gets a number after its name.
    ///
    /// - Returns: the file's new path.
    @discardableResult
    package func renameEtcdDatabase(
        _ old: EtcdDatabaseName, to new: EtcdDatabaseName
    ) throws(StorageError) -> String {
        var new = new
        if new == .imported, try storage.kind(of: new.path(in: snapPath)) != nil { new = .unused }
        var (path, number) = (new.path(in: snapPath), 1)
        while new == .unused, try storage.kind(of: path) != nil {
            number += 1
            path = "\(new.path(in: snapPath)).\(number)"
        }
        try storage.rename(old.path(in: snapPath), to: path)
        try storage.syncDirectory(snapPath)
        return path
    }
}
