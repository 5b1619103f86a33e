package import StorageIO

extension DataDirectory {
    package var etcdDatabases: [EtcdDatabaseName] { EtcdDatabaseName.all(in: snapPath, storage) }

    package func renameEtcdDatabase(
        _ old: EtcdDatabaseName, to new: EtcdDatabaseName
    ) throws(StorageError) {
        try storage.rename(old.path(in: snapPath), to: new.path(in: snapPath))
        try storage.syncDirectory(snapPath)
    }
}
