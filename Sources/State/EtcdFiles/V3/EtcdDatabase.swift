package import StorageIO
import V3Model

/// The facts about an etcd 3's database that take no time to read. kvd never changes the file.
package struct EtcdDatabase: Equatable, Sendable {
    /// The key that was written last and is not deleted, or nil if there are no keys.
    package private(set) var newestKey: [UInt8]?
    /// Whether it differs from a new v3 store, if only by its revision.
    package private(set) var hasV3Data = false
    package private(set) var isAuthEnabled = false
    /// False after a first start that failed before the cluster was formed.
    package private(set) var hasMembers = false
    /// The last log entry that the database contains.
    package private(set) var consistentIndex: UInt64 = 0

    /// Beyond this number of deleted keys, one of them may pass for a live one.
    private static let deletedKeysMax = 100_000

    /// A file without bytes is an empty database, as for etcd.
    package init(_ path: String, storage: some FileStorage) throws(EtcdDatabaseError) {
        let (file, sizeBytes) = try EtcdDatabaseError.disk { () throws(StorageError) in
            let file = try storage.open(path, for: .reading)
            return (file, try file.sizeBytes())
        }
        guard sizeBytes > 0 else { return }
        self = try BoltFile.readConsistently(file) { database throws(EtcdDatabaseError) in
            try EtcdDatabase(database)
        }
    }

    private init(_ database: BoltFile<some StorageFile>) throws(EtcdDatabaseError) {
        let settings = try DatabaseSettings(database)
        (isAuthEnabled, consistentIndex) = (settings.isAuthEnabled, settings.consistentIndex)
        hasV3Data = settings.compactRevision > 0 || settings.authRevision > 1
        for bucket in [
            DatabaseFormat.keys, DatabaseFormat.leases, DatabaseFormat.users, DatabaseFormat.roles,
            DatabaseFormat.alarms,
        ] where try !database.isEmpty(bucket) { hasV3Data = true }
        hasMembers = try !database.isEmpty(DatabaseFormat.members)
        newestKey = try Self.newestKey(in: database)
    }

    private static func newestKey(
        in database: BoltFile<some StorageFile>
    ) throws(EtcdDatabaseError) -> [UInt8]? {
        var deleted: Set<[UInt8]> = []
        var newest: [UInt8]?
        try database.forEach(in: DatabaseFormat.keys, isReversed: true) { revision, record in
            guard let key = try? Array(KeyValue.decode(record).key), !key.isEmpty else {
                return true
            }
            if StoredRevision.decode(revision)?.isDeletion == true {
                if deleted.count < deletedKeysMax { deleted.insert(key) }
            } else if !deleted.contains(key) {
                newest = key
            }
            return newest == nil
        }
        return newest
    }
}

/// The values in the buckets `meta` and `auth`.
struct DatabaseSettings {
    private(set) var consistentIndex: UInt64 = 0
    private(set) var hasTerm = false
    /// The scheduled one if a compaction was interrupted. -1 before the first.
    private(set) var compactRevision: Int64 = -1
    private(set) var isAuthEnabled = false
    private(set) var authRevision: UInt64 = 1

    init(_ database: BoltFile<some StorageFile>) throws(EtcdDatabaseError) {
        for bucket in [DatabaseFormat.meta, DatabaseFormat.auth] {
            try database.forEach(in: bucket) { key, value throws(EtcdDatabaseError) in
                guard read(Array(key), value) else {
                    throw database.damage("\(String(decoding: key, as: UTF8.self)) is unreadable")
                }
                return true
            }
        }
        // etcd makes the buckets before it applies an entry. Keys without `meta` would be applied
        // a second time.
        let hasKeys = try !database.isEmpty(DatabaseFormat.keys)
        if hasKeys, !database.has(DatabaseFormat.meta) {
            throw database.damage("it has no bucket `meta`")
        }
        // `etcdctl backup` writes a database that has only `meta`.
        let isOfServer = [DatabaseFormat.leases, DatabaseFormat.auth].contains { database.has($0) }
        if consistentIndex > 0, isOfServer, !database.has(DatabaseFormat.keys) {
            throw database.damage("it has no bucket `key`")
        }
    }

    /// Returns false if the value of a known key is malformed.
    private mutating func read(_ key: [UInt8], _ value: UnsafeRawBufferPointer) -> Bool {
        switch key {
        case DatabaseFormat.consistentIndex:
            guard let index = DatabaseFormat.number(value), index <= Int64.max else { return false }
            consistentIndex = index
        case DatabaseFormat.term: hasTerm = true
        case DatabaseFormat.authRevision:
            guard let revision = DatabaseFormat.number(value), revision <= Int64.max else {
                return false
            }
            authRevision = max(1, revision)
        case DatabaseFormat.isAuthEnabled:
            guard value.count == 1, value[0] <= 1 else { return false }
            isAuthEnabled = value[0] == 1
        case _ where DatabaseFormat.compactRevisions.contains(key):
            guard let revision = StoredRevision.decode(value) else { return false }
            compactRevision = max(compactRevision, revision.main)
        default: break
        }
        return true
    }
}
