import V2Store

/// The time by which keys expire: the cluster's, not this machine's.
///
/// The cluster uses the leader's clock. That is the time in the last SYNC command plus the
/// monotonic time since then, so no key expires early if someone changes the wall clock. Wall
/// clocks count before the very first SYNC, and after an outage: a leader that has heard no other
/// since its start adds the wall time that has passed since the last SYNC.
///
/// Clients see the cluster's time plus `wallOffset`. So expirations agree with the wall clock even
/// after it has jumped, and every key keeps the time that it has left.
///
/// A member reads the clock in two ways:
///
/// - `now` is the time in answers, and the base of times to live. Once the member has heard the
///   leader's time (`heardLeader`), it is never behind the leader's clock, so no key expires early.
/// - `asLeader` is the time with which this member would continue as the next leader. It is never
///   ahead of the leader's clock, so a change of leader shortens no time to live. The first SYNC of
///   a term sets the clocks of all members, also back. Later ones only set them forward.
package struct ClusterClock: Sendable {
    /// The time of the last SYNC in Unix nanoseconds, or nil before the first one.
    package private(set) var synced: Int64?
    /// The term of the last SYNC applied.
    package private(set) var term: UInt64 = 0
    /// See `WallStamp.offset`.
    package private(set) var wallOffset: Int64 = 0
    /// A wall time at which the cluster's time was `synced` or later; nil if none is known.
    package private(set) var syncedAtWall: Int64?
    /// Whether the clock has run beside a leader's. It then covers the time without a leader.
    private var hasRunWithLeader = false
    /// A pair of equal times of the cluster's and the monotonic clock.
    private var base: (time: Int64, monotonic: Int64) = (.min, 0)
    /// The leader's time minus this machine's monotonic time, or a little more; nil if this member
    /// leads or has not heard the leader's time.
    private var leaderOffset: Int64?
    /// The last term in which this member led.
    private var ledTerm: UInt64 = 0

    package init() {}

    /// The cluster's time in Unix nanoseconds, given this machine's clocks in nanoseconds.
    package func now(monotonic: Int64, wall: Int64) -> Int64 {
        if let leaderOffset { return monotonic &+ leaderOffset }
        return asLeader(monotonic: monotonic, wall: wall)
    }

    package func asLeader(monotonic: Int64, wall: Int64) -> Int64 {
        synced == nil ? wall : running(monotonic: monotonic)
    }

    private func running(monotonic: Int64) -> Int64 {
        base.time &+ max(0, monotonic - base.monotonic)
    }

    /// - Parameter since: this machine's monotonic time before the leader read its clock.
    package mutating func heardLeader(_ time: Int64, since: Int64) {
        (leaderOffset, hasRunWithLeader) = (time &- since, true)
    }

    /// Returns the time of this member as the leader, whose own clock counts.
    ///
    /// - Parameter quorumWall: a time that the wall clocks of a quorum have reached, if known.
    package mutating func lead(
        term: UInt64, monotonic: Int64, wall: Int64, quorumWall: Int64? = nil
    ) -> Int64 {
        leaderOffset = nil
        var time = asLeader(monotonic: monotonic, wall: wall)
        let syncedAtWall = wasWallUnset ? nil : syncedAtWall
        if !hasRunWithLeader, let synced, let syncedAtWall, let quorumWall {
            // A snapshot holds this machine's wall time, so its own clock counts in any case.
            time = max(time, synced &+ (min(wall, quorumWall) &- syncedAtWall))
        }
        hasRunWithLeader = true
        // Machines without a hardware clock start in 1970, where the store ignores a new key's TTL.
        if time < TimeToLive.expirationMin, let quorumWall,
            quorumWall >= TimeToLive.expirationMin
        {
            time = wall < TimeToLive.expirationMin ? quorumWall : min(wall, quorumWall)
            base = (time, monotonic)
        }
        if term != ledTerm { (ledTerm, base) = (term, (time, monotonic)) }
        return time
    }

    /// The decades since such a time would count as an outage, and end every TTL.
    private var wasWallUnset: Bool {
        guard let synced, let syncedAtWall else { return false }
        return syncedAtWall < TimeToLive.expirationMin && synced >= TimeToLive.expirationMin
    }

    /// Applies a SYNC.
    ///
    /// Ignores a time before that of the last SYNC, which comes from a leader that lagged. A time
    /// that is behind the clock changes nothing either, unless it is the first of another leader's
    /// term. The leader's clock has advanced since it proposed the command, so the clock would
    /// otherwise lose the time of a commit with every SYNC.
    package mutating func applied(
        syncTime time: Int64, stamp: WallStamp? = nil, term: UInt64, monotonic: Int64
    ) {
        let isFirstOfTerm = term > self.term || synced == nil
        self.term = max(term, self.term)
        // A leader that has just applied the last SYNC begins with the same time.
        if let synced, time < synced { return }
        synced = time
        wallOffset = stamp?.offset ?? 0
        syncedAtWall = stamp?.bound
        if (isFirstOfTerm && term != ledTerm) || time > running(monotonic: monotonic) {
            base = (time, monotonic)
        }
        // The clocks of two machines drift apart.
        if let offset = leaderOffset, time > monotonic &+ offset {
            leaderOffset = time &- monotonic
        }
    }

    /// Continues from a snapshot. Its term is unknown, so the next SYNC counts as the first of a
    /// term.
    ///
    /// - Parameter time: the time of the last SYNC before the snapshot, or 0 if there was none.
    package mutating func restored(syncTime time: Int64, monotonic: Int64) {
        term = 0
        // etcd's snapshots have no time, so this member's clock continues.
        guard time > 0 else { return }
        // A snapshot does not hold the offset. The next SYNC brings it.
        let offset = wallOffset
        (synced, ledTerm) = (nil, 0)
        applied(syncTime: time, term: 0, monotonic: monotonic)
        (wallOffset, syncedAtWall) = (offset, nil)
    }

    /// The last stamp says nothing about the wall clocks of a quorum of the new members.
    mutating func membersChanged() { syncedAtWall = nil }

    /// Records the wall time at which the restored snapshot was written.
    package mutating func snapshotWasWritten(atWall wall: Int64) { syncedAtWall = wall }
}
