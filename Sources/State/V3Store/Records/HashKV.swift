internal import CKvd
package import V3Model

extension RevisionView {
    /// Returns etcd's HashKV at `revision`, or at the newest for 0 or less. It reads all records.
    ///
    /// The CRC-32C runs over the bucket's name, and then over key and value of each record. Up to
    /// the compacted revision it takes only the versions that still hold at `revision`.
    ///
    /// - Parameter isOfCompaction: for the hash that etcd takes while it compacts at `revision`.
    package func hashKV(at revision: Int64, isOfCompaction: Bool = false) throws(V3Error) -> UInt32
    {
        let revision = revision > 0 ? revision : self.revision
        try checkIsKept(revision)
        // If no key exists at the revision, etcd takes all versions that the compaction has kept.
        // A compaction counts a deletion at its revision as a key.
        let hasKeys =
            isOfCompaction || raisedRevision > 0 || space.count(within: .all, at: revision) > 0
        let records = RecordCursor(
            self, keysAt: hasKeys ? revision : compactRevision, changesFrom: compactRevision + 1)
        var crc = Array("key".utf8).withUnsafeBytes { kvd_crc32c(0, $0.baseAddress, $0.count) }
        func add(_ bytes: UnsafeRawBufferPointer) {
            crc = kvd_crc32c(crc, bytes.baseAddress, bytes.count)
        }
        var revisionKey: (Int64, Int64, Int64) = (0, 0, 0)
        for record in records {
            guard record.main <= revision else { break }
            withUnsafeMutableBytes(of: &revisionKey) { key in
                key.storeBytes(of: record.main.bigEndian, as: Int64.self)
                key.storeBytes(of: record.sub.bigEndian, toByteOffset: 9, as: Int64.self)
                (key[8], key[17]) = (UInt8(ascii: "_"), UInt8(ascii: "t"))
                add(UnsafeRawBufferPointer(rebasing: key[..<(record.isDeletion ? 18 : 17)]))
            }
            record.kv.bytes.withUnsafeBytes(add)
        }
        return crc
    }
}
