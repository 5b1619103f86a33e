public import StorageIO

/// Events of a log that do not stop it, for the operator and the engine.
public enum LogEvent: Equatable, Sendable {
    /// A write with its sync took longer than `LogWriterMetrics.slowSync`.
    case slowSync(Duration, bytes: Int)
    /// A released segment was removed. The value is its name.
    case segmentRemoved(String)
    case segmentRecycled(String)
    case segmentArchived(String, bytes: Int)
    /// Archiving failed for this reason, and will be retried.
    case archiveFailed(String)
    /// The next segment or the reserve could not be prepared. This is tried again, and the log
    /// fails only if it needs the segment and cannot make it. Reported once until a preparation
    /// succeeds.
    case segmentNotPrepared(StorageError)
    /// The disk has no space for another segment. Writes still go into the reserve, so the member
    /// has time to refuse writes and to hand over leadership. Reported once until `.spaceIsBack`.
    case outOfSpace(StorageError)
    /// The log has a reserve again, and a next segment if it needs one.
    case spaceIsBack
}
