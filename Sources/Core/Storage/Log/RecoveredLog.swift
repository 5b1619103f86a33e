public import RaftModel

/// The contents of a log, as `LogReader` read and verified them.
public struct RecoveredLog: Sendable {
    public var metadata: WALMetadata
    /// The last saved state. `commit` lies between the snapshot's index and `lastIndex`.
    public var hardState: HardState
    /// The entries after the snapshot, without gaps.
    public var entries: [Entry]
    /// The snapshots that the log names, in order. The first one is (0, 0).
    public var snapshots: [WALSnapshotRecord]
    /// Index and term of the last entry, or of the snapshot if there are no entries.
    public var lastIndex: UInt64
    public var lastTerm: UInt64
    public var report: RecoveryReport
    /// Set in place of `entries` for a start, which reads them as a stream.
    package var storedEntries: StoredEntries?
    /// Whether the log has the snapshot's last entry itself, and not only its name.
    package var hasSnapshotEntry = false
    /// Whether it has entries up to the snapshot from after term 1, which no restore writes.
    package var hasEarlierEntries = false
    /// Whether the entry after the snapshot is a normal one of the snapshot's term.
    package var continuesSnapshotTerm = false
}

/// Findings of a recovery.
public struct RecoveryReport: Equatable, Sendable {
    /// An unfinished write at the end of the log, which is cut off.
    public struct Cut: Equatable, Sendable {
        public var file: String
        public var offsetBytes: Int
        /// Size up to the last byte that is not zero.
        public var bytes: Int
        public var reason: BadRecord
    }

    public enum Writer: Equatable, Sendable {
        /// Batches with sync markers.
        case kvd
        /// Plain frames.
        case etcd2
        /// Padded frames.
        case etcd3
    }

    public var segmentCount = 0
    public var recordCount = 0
    /// Size of the frames that were read.
    public var bytes = 0
    /// The last segment's format. After kvd took over a log from etcd it is `.kvd`.
    public var writer = Writer.etcd2
    public var cut: Cut?
    /// The saved commit index, if it was greater than the last entry's.
    public var commitPastEnd: UInt64?
    /// Whether the log ends with an empty marker. Then nothing is missing at its end.
    public var endsWithMarker = false
    /// Other files in the log's directory.
    public var ignoredNames: [String] = []

    /// Returns the findings as log lines for the operator.
    public func notes(lastIndex: UInt64) -> [String] {
        // Prepared segments are kvd's own, and get removed.
        var notes = ignoredNames.filter { !$0.hasTemporarySuffix && !FileSystemNames.contains($0) }
            .map { "ignored file \($0) in wal" }
        if let cut {
            notes.append(
                "cut \(cut.bytes) bytes of an unfinished write off \(cut.file) at byte "
                    + "\(cut.offsetBytes) (\(cut.reason)); the log ends at index \(lastIndex)")
        }
        if let commitPastEnd {
            notes.append(
                "the log said committed up to \(commitPastEnd) but ends at index \(lastIndex)")
        }
        return notes
    }
}
