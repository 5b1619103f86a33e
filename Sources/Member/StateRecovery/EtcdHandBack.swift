package import Platform
import RaftModel
package import Storage
package import StorageIO

/// Returns the data dir of an etcd 3 to the state in which kvd has found it.
///
///     log    etcd's records │ kvd's batches: terms, votes, the name of the import's snapshot
///                           └ the first marker; the log is cut here
///
/// This is safe while kvd has written no entry. A term or vote that is cut off was known only to
/// kvds, which were no majority.
package struct EtcdHandBack<IO: FileStorage> {
    private let directory: DataDirectory<IO>
    private let start: (segment: WALSegmentName, offset: Int)
    private let segments: [WALSegmentName]
    private let snapshots: [SnapshotName]

    /// Returns nil if the log has entries of kvd, or etcd's files are incomplete. The log must be
    /// closed.
    package init?(
        _ directory: DataDirectory<IO>, within memory: MemoryCeiling
    ) throws(RecoveryError) {
        var (start, hasEtcdRecords) = (nil as (WALSegmentName, Int)?, false)
        let scan = try RecoveryError.log { () throws(WALError) in
            try LogScan.run(
                directory.walPath, storage: directory.storage, within: memory
            ) { record in
                if start == nil, record.marker != nil { start = (record.segment, record.offset) }
                if start == nil { hasEtcdRecords = true }
                return start == nil || record.type != .entry
            }
        }
        snapshots = try RecoveryError.disk { () throws(StorageError) in
            try SnapshotDirectory(directory.snapPath, storage: directory.storage).list()
        }
        segments = scan.segments.map(\.name)
        guard let start, hasEtcdRecords, !scan.isCutShort, scan.damage.isEmpty,
            segments.first?.sequence == 0 || snapshots.contains(where: { $0.format == .etcd })
        else { return nil }
        (self.directory, self.start) = (directory, start)
    }

    /// kvd can start on the dir after each step. The vote record is last, because a dir without it
    /// counts as etcd's.
    package func run() throws(StorageError) {
        try remove(
            snapshots.filter { $0.format == .kvd }.map(\.description), in: directory.snapPath)
        try remove(["mark", "kvds", "history", "etcd3-peers"], in: directory.memberPath)
        try RunNote(directory.path, storage: directory.storage).remove()
        for segment in segments.reversed() where segment.sequence >= start.segment.sequence {
            if segment == start.segment, start.offset > 0 {
                let file = try directory.storage.open(
                    "\(directory.walPath)/\(segment)", for: .updating)
                try file.truncate(sizeBytes: start.offset)
                try file.sync()
            } else {
                try remove([segment.description], in: directory.walPath)
            }
        }
        let prepared = try directory.storage.list(directory.walPath).filter { $0.hasSuffix(".tmp") }
        try remove(prepared, in: directory.walPath)
        try remove(["vote"], in: directory.memberPath)
    }

    private func remove(_ names: [String], in path: String) throws(StorageError) {
        for name in names where try directory.storage.kind(of: "\(path)/\(name)") != nil {
            try directory.storage.remove("\(path)/\(name)")
        }
        try directory.storage.syncDirectory(path)
    }
}
