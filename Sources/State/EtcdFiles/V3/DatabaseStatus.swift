package import StorageIO

/// The figures that `etcdctl snapshot status` prints. Reading them checks the file's checksum and
/// all its trees, and keeps no keys in memory.
package struct DatabaseStatus: Sendable {
    /// The CRC-32C of each bucket's name, keys and values.
    package private(set) var hash: UInt32 = 0
    /// The revision of the last record.
    package private(set) var revision: Int64 = 0
    /// The records of all buckets.
    package private(set) var recordCount = 0
    package let usedBytes: Int
    /// Whether the file ends with a SHA-256, as a snapshot does.
    package let hasChecksum: Bool

    package init(_ path: String, storage: some FileStorage) throws(EtcdDatabaseError) {
        let (file, sizeBytes) = try EtcdDatabaseError.disk { () throws(StorageError) in
            let file = try storage.open(path, for: .reading)
            return (file, try file.sizeBytes())
        }
        hasChecksum = try DatabaseContents.verifyChecksum(of: file, sizeBytes: sizeBytes)
        let database = try BoltFile(file)
        usedBytes = database.usedBytes
        var crc = CRC32C()
        for bucket in database.bucketNames {
            crc.update(Array(bucket.utf8))
            try database.forEach(in: bucket) { key, value in
                crc.update(key)
                crc.update(value)
                recordCount += 1
                if bucket == DatabaseFormat.keys {
                    revision = StoredRevision.decode(key)?.main ?? revision
                }
                return true
            }
        }
        hash = crc.value
    }
}
