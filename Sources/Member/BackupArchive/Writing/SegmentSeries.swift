import RaftModel
import Storage
package import StorageIO

/// Continues the `.wal.lz4` files of a kvd before 0.4, because backup jobs copy them by that name.
///
/// It continues only a series that ends in this member's log. So an archive that several members
/// share never mixes their segments, and a series with a gap is not extended.
package struct SegmentSeries<IO: FileStorage> {
    private let archive: LogArchive<IO>
    private let walPath: String
    private let storage: IO
    /// The sequence number of the last archived segment. A job may have moved its file away.
    private var last: UInt64
    /// Whether the log went on from a leader's snapshot, which the series lacks.
    package private(set) var lacksSnapshot = false

    /// Returns nil unless the newest archived segment is a closed segment of the log.
    package init?(_ directory: String, walPath: String, storage: IO) {
        (self.walPath, self.storage) = (walPath, storage)
        archive = LogArchive(directory, storage: storage)
        guard let newest = (try? archive.segments())?.last,
            (try? Self.closedSegments(in: walPath, storage))?.contains(newest) == true,
            // This compares the bytes, because members name their segments alike.
            (try? archive.add(newest, from: walPath)) != nil
        else { return nil }
        last = newest.sequence
    }

    /// Archives the segments that were closed since. Returns false if the log has released one.
    package mutating func extend() throws(BackupError) -> Bool {
        for segment in try Self.closedSegments(in: walPath, storage) where segment.sequence > last {
            guard segment.sequence == last + 1, try add(segment) else { return false }
            if !lacksSnapshot { lacksSnapshot = hasLeadersSnapshot(segment) }
            last = segment.sequence
        }
        return true
    }

    /// A member's own snapshot is of an entry that its log has.
    private func hasLeadersSnapshot(_ segment: WALSegmentName) -> Bool {
        var (next, term, isFound) = (segment.firstIndex, UInt64.max, false)
        _ = try? LogScan.run(walPath, storage: storage, from: segment.firstIndex) { record in
            guard record.segment == segment else { return false }
            if record.type == .entry, let entry = try? EntryView(record.data) {
                (next, term) = (entry.index &+ 1, entry.term)
            } else if record.type == .snapshot, let one = try? WALSnapshotRecord.decode(record.data)
            {
                isFound = one.index >= next || one.term > term
            }
            return !isFound
        }
        return isFound
    }

    private func add(_ segment: WALSegmentName) throws(BackupError) -> Bool {
        _ = try BackupError.catching { () throws(ArchiveError) in
            try archive.add(segment, from: walPath)
        }
        return try BackupError.catching { () throws(StorageError) in
            if try storage.kind(of: "\(walPath)/\(segment)") != nil { return true }
            // The log may have reused the file while it was read.
            try storage.remove(archive.path(of: segment))
            return false
        }
    }

    private static func closedSegments(
        in walPath: String, _ storage: IO
    ) throws(BackupError) -> [WALSegmentName] {
        try BackupError.catching { () throws(StorageError) in
            try storage.list(walPath).compactMap(WALSegmentName.init).dropLast()
        }
    }
}
