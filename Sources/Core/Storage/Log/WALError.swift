import RaftModel
public import StorageIO

/// Why a log cannot be read or written.
public struct WALError: Error, Equatable, Sendable, CustomStringConvertible {
    public enum Code: Equatable, Sendable {
        /// Durable data are damaged.
        case corrupt(BadRecord)
        /// A segment between others, or one that the snapshot needs, is missing.
        case missingSegment(sequence: UInt64)
        /// The directory has no segment.
        case noLog
        /// The segment is empty, or has only zeros.
        case emptySegment
        case indexGap(expected: UInt64, found: UInt64)
        case termWentBack(from: UInt64, to: UInt64)
        case noMetadata
        /// Segments of different members are in one log.
        case conflictingMetadata(first: WALMetadata, second: WALMetadata)
        /// The log belongs to another member or cluster.
        case wrongIDs(expected: WALMetadata, found: WALMetadata)
        /// The snapshot is newer than the log, or belongs to another one.
        case snapshotNotInLog(index: UInt64, lastIndex: UInt64)
        /// The log continues after a snapshot that the reader does not have.
        case missingSnapshot(index: UInt64, lastIndex: UInt64)
        case snapshotMismatch(index: UInt64, expectedTerm: UInt64, foundTerm: UInt64)
        /// `create` found a log.
        case exists
        /// The log is closed.
        case closed
        /// A record over the limit. Nothing was written, and the log stays open.
        case tooLong(bytes: Int, limit: Int)
        /// A call to the disk failed. A log that was being written is closed.
        case storage(StorageError)
    }

    /// The failed call to the disk, if that is the reason.
    public var storage: StorageError? {
        if case .storage(let error) = code { return error }
        return nil
    }

    public var code: Code
    public var file: String
    public var offsetBytes: Int
    /// Number of the record in its segment, from 1; 0 if unknown.
    public var recordNumber = 0
    /// First and last index of the intact entries before the damage.
    public var goodIndices: ClosedRange<UInt64>?

    public init(
        _ code: Code, file: String, offsetBytes: Int = 0, recordNumber: Int = 0,
        goodIndices: ClosedRange<UInt64>? = nil
    ) {
        self.code = code
        self.file = file
        self.offsetBytes = offsetBytes
        self.recordNumber = recordNumber
        self.goodIndices = goodIndices
    }

    /// Whether written data are damaged or missing, so that no retry helps.
    public var isDamage: Bool {
        switch code {
        case .corrupt, .missingSegment, .emptySegment, .indexGap, .termWentBack, .noMetadata,
            .conflictingMetadata, .snapshotNotInLog, .missingSnapshot, .snapshotMismatch:
            true
        case .noLog, .wrongIDs, .exists, .closed, .tooLong, .storage: false
        }
    }

    public var description: String {
        if case .storage(let error) = code { return error.description }
        return "\(location): \(problem). \(intactEntries)\(advice)"
    }

    private var location: String {
        guard recordNumber > 0 else { return file }
        return "\(file) at byte \(offsetBytes) (record \(recordNumber))"
    }

    private var intactEntries: String {
        guard isDamage, recordNumber > 0 else { return "" }
        guard let goodIndices else { return "No entry before it was read. " }
        return "Entries \(goodIndices.lowerBound) to \(goodIndices.upperBound) before it are "
            + "intact. "
    }

    public var problem: String {
        switch code {
        case .corrupt(let record): "the log is damaged: \(record)"
        case .missingSegment(let sequence):
            "segment \(WALSegmentName.hexDigits(sequence)) is missing"
        case .noLog: "there is no log here"
        case .emptySegment: "the segment is empty"
        case .indexGap(let expected, let found):
            "entry \(found) where entry \(expected) must follow"
        case .termWentBack(let old, let new): "term \(new) follows term \(old)"
        case .noMetadata: "the log does not name its member"
        case .conflictingMetadata(let first, let second):
            "segments of two members: \(Self.ids(first)) and \(Self.ids(second))"
        case .wrongIDs(let expected, let found):
            "the log is of \(Self.ids(found)), not of \(Self.ids(expected))"
        case .snapshotNotInLog(let index, let last):
            "the snapshot of index \(index) is not of this log, which ends at \(last)"
        case .missingSnapshot(let index, let last):
            "the log continues from a snapshot of index \(index) that is missing, and is "
                + "complete only up to \(last)"
        case .snapshotMismatch(let index, let expected, let found):
            "the snapshot of index \(index) is of term \(expected), the log says \(found)"
        case .exists: "there is a log here already"
        case .closed: "the log is closed"
        case .tooLong(let bytes, let limit): "a record of \(bytes) bytes, over \(limit)"
        case .storage(let error): error.problem
        }
    }

    private static func ids(_ metadata: WALMetadata) -> String {
        "member \(metadata.memberID) of cluster \(metadata.clusterID)"
    }

    /// Advice for the operator, in the imperative.
    public var advice: String {
        switch code {
        case .corrupt, .emptySegment, .indexGap, .termWentBack, .noMetadata:
            "`kvd-dump wal` shows the damage. Start this member with --rejoin if its cluster "
                + "has other members, or else restore it from a backup."
        case .missingSegment:
            "Put the file back if it was moved. Otherwise start this member with --rejoin "
                + "if its cluster has other members, or restore it from a backup."
        case .noLog: "Check --data-dir, or start the member as a new one."
        case .conflictingMetadata: "Move the segments of the other member out of the dir."
        case .wrongIDs: "Check --data-dir, --name and --initial-cluster: it is another member's."
        case .snapshotNotInLog, .snapshotMismatch:
            "Move that snapshot file out of the dir, or restore the member from a backup."
        case .missingSnapshot:
            "Put the snapshot file back if it was moved. Otherwise start this member with "
                + "--rejoin if its cluster has other members, or restore it from a backup."
        case .exists: "Start the member as an existing one, or choose an empty data dir."
        case .closed: "Restart kvd: the reason was logged when the log closed."
        case .tooLong: "Send a smaller value."
        case .storage(let error): error.advice
        }
    }
}
