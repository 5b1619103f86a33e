import Raft
import RaftModel

/// An encoded command that waits to be proposed.
struct QueuedCommand {
    var id: UInt64
    var entry: Entry
    /// Whether `PendingRequests` has its id.
    var isAwaited = false
    /// The connection of its client, or nil if it is the engine's own.
    var connection: UInt32?
    /// Set while the command has no valid expiration, because the cluster's time is unknown.
    var timeToLive: TimeToLive?

    var bytes: Int { entry.costBytes }

    struct TimeToLive {
        var nanoseconds: Int64
        /// When the request arrived, in monotonic nanoseconds.
        var since: Int64
    }
}

extension Sequence<QueuedCommand> {
    var bytes: Int { reduce(0) { $0 + $1.bytes } }
}
