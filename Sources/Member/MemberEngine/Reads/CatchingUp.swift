/// How far the store has to catch up after a start, before plain reads are answered. Times are
/// monotonic nanoseconds.
///
/// A commit index alone is never synced, so the log does not say how far it was committed. A replay
/// can end before entries that this member showed in its last run. Each of these gives an index
/// that covers them:
///
/// - a read index that the leader returns in this run;
/// - a command that this run proposed, because everything committed at the start precedes it;
/// - on a leader, the first applied entry of its own term.
///
/// Without a leader there is no such index. Then old answers are better than none, as after the
/// loss of a quorum. But they must not lack a write that the last run has acknowledged.
struct CatchingUp {
    /// Covers everything that was committed at the start. nil if unknown.
    private(set) var goal: UInt64?
    /// nil while there is a leader.
    private var leaderlessSince: Int64?
    /// The last entry that the last run may have acknowledged, although the log does not say that
    /// it is committed; 0 if there is none.
    private(set) var promisedIndex: UInt64

    init(startedAt: Int64, promisedIndex: UInt64) {
        (leaderlessSince, self.promisedIndex) = (startedAt, promisedIndex)
    }

    /// No earlier run has applied an entry after `index`.
    mutating func limitPromises(to index: UInt64) { promisedIndex = min(promisedIndex, index) }

    mutating func learnt(_ index: UInt64) { goal = min(goal ?? index, index) }

    mutating func leaderChanged(hasLeader: Bool, now: Int64) {
        leaderlessSince = hasLeader ? nil : leaderlessSince ?? now
    }

    /// This member was paused until `now` and could not hear a leader.
    mutating func paused(until now: Int64) {
        if leaderlessSince != nil { leaderlessSince = now }
    }

    func isDone(applied index: UInt64) -> Bool { goal.map { $0 <= index } ?? false }

    func hasBeenAlone(for duration: Int64, now: Int64) -> Bool {
        leaderlessSince.map { now - $0 >= duration } ?? false
    }
}
