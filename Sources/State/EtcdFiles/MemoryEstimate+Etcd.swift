package import StateMachine
package import StorageIO
import V3Model

extension MemoryEstimate {
    /// A v2 key takes about as much memory as its JSON, which is held while the keys are made.
    package mutating func addEtcdStore(jsonBytes: Int) {
        add(bytes: jsonBytes, temporaryBytes: jsonBytes)
    }

    /// Adds the records of etcd 3's database, and returns its consistent index.
    @discardableResult
    package mutating func addEtcdDatabase(
        _ path: String, within memory: MemoryCeiling = .unlimited, storage: some FileStorage
    ) throws -> UInt64 {
        let file = try storage.open(path, for: .reading)
        guard try file.sizeBytes() > 0 else { return 0 }
        // The commits of a running etcd change too little to matter.
        let database = try BoltFile(file, within: memory)
        let settings = try DatabaseSettings(database)
        try database.forEach(in: DatabaseFormat.leases) { _, _ in
            addLease()
            return true
        }
        try database.forEach(in: DatabaseFormat.keys) { key, value throws(EtcdDatabaseError) in
            try database.requireMemory(value.count)
            if let revision = StoredRevision.decode(key), let kv = try? KeyValue.decode(value) {
                add(
                    kv, at: revision.main, isDeletion: revision.isDeletion,
                    compactRevision: settings.compactRevision)
            }
            return true
        }
        advance(to: settings.compactRevision)
        return settings.consistentIndex
    }
}
