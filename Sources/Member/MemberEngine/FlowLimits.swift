/// The bytes that can wait at each stage of a write. A full stage holds back the one before it,
/// and only the first stage refuses. One entry always fits, however large it is.
///
///     client ─▶ queued ─▶ forwarded ─▶ leader's backlog ─▶ in flight ─▶ follower's backlog
///                                            └─▶ applied in turns ─▶ cached ─▶ on disk only
package struct FlowLimits: Equatable, Sendable {
    /// Clients' commands that are not proposed yet. More are refused.
    package var queuedBytes = 128 << 20
    /// Commands that a follower has sent to the leader and not applied yet.
    package var forwardedBytes = 8 << 20
    /// Entries that are not synced, committed or applied yet. See `Raft+Backlog`.
    package var backlogBytes = 64 << 20
    package var messageBytes = 1 << 20
    /// Unacknowledged entries to one follower. It is well below the limit of a peer's stream, which
    /// drops messages.
    package var inFlightBytes = 16 << 20
    /// A turn stops applying at this size, which takes a few milliseconds.
    package var turnBytes = 512 << 10
    /// Applied entries that stay in memory for followers.
    package var cachedBytes = 16 << 20
    /// A follower gets the log in place of a snapshot if the log is at most this much larger.
    package var catchUpSlackBytes = 8 << 20

    package init() {}

    /// Makes the stages so small that together they fit beside a store at its memory limit.
    package mutating func fit(memoryLimit bytes: Int) {
        queuedBytes = min(queuedBytes, bytes / 16)
        backlogBytes = min(backlogBytes, bytes / 16)
        forwardedBytes = min(forwardedBytes, bytes / 64)
        inFlightBytes = min(inFlightBytes, bytes / 64)
        cachedBytes = min(cachedBytes, bytes / 64)
    }
}
