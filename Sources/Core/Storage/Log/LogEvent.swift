public import StorageIO

/// Events of a log that are no failures, for the operator and the engine.
public enum LogEvent: Equatable, Sendable {
    /// A write with its sync took longer than `LogWriterMetrics.slowSync`.
    case slowSync(Duration, bytes: Int)
    /// The segment's name.
    case segmentRemoved(String)
    case segmentRecycled(String)
    case segmentArchived(String, bytes: Int)
    /// The reason. Archiving is tried again.
    case archiveFailed(String)
    /// The next segment or the reserve could not be prepared. This is tried again, and the log
    /// fails only if it needs the segment and cannot make it. Reported once until a preparation
    /// succeeds.
    case segmentNotPrepared(StorageError)
    /// The disk has no space for another segment. Writes still go into the reserve, so now is the
    /// time to refuse writes and to hand over leadership. Reported once until `.spaceIsBack`.
    case outOfSpace(StorageError)
    /// The log has a reserve again, and a next segment if it needs one.
    case spaceIsBack
}
