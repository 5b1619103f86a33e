package import StorageIO

/// The names of etcd 3's database in `member/snap`. Each one shows that an etcd 3 has used the dir.
///
///     db ─┬─ the cluster continues its data ─▶ db.imported ─ the volume is short ─▶ db.emptied…
///         └─ v3 begins without them ─────────▶ db.unused
///
/// The file loses etcd's name before the first v3 write, because etcd's guides restore from it. A
/// `DatabasePlaceholder` then takes the name.
package enum EtcdDatabaseName: String, CaseIterable, Sendable {
    case current = "db"
    case imported = "db.imported"
    case unused = "db.unused"
    /// A file without bytes.
    case emptied = "db.emptied"
    /// The same, of a database in which auth was on.
    case emptiedWithAuth = "db.emptied-auth"

    /// Returns the names that exist, in the order of the cases.
    package static func all(in snapPath: String, _ storage: some FileStorage) -> [Self] {
        allCases.filter { $0.exists(in: snapPath, storage) }
    }

    /// A placeholder does not count.
    package func exists(in snapPath: String, _ storage: some FileStorage) -> Bool {
        let path = path(in: snapPath)
        return (try? storage.kind(of: path)) == .file
            && !DatabasePlaceholder.exists(at: path, storage)
    }

    /// Returns the path at which an etcd 3 has its database.
    package static func etcdsPath(in dataDirectory: String) -> String {
        current.path(in: "\(dataDirectory)/member/snap")
    }

    package func path(in snapPath: String) -> String { "\(snapPath)/\(rawValue)" }
}
