import Platform
import StateMachine
import V3Model

/// The time of all leases, as the leader of one term counts it. `now` is monotonic nanoseconds.
///
/// It starts when the leader has applied an entry of its term. Each lease then has its whole TTL,
/// or the rest of its last checkpoint, and an election timeout in which its client finds a member.
struct LeaseKeeper {
    /// The limits of one step of revocations. The first lease always fits.
    private static let stepLeasesMax = 1000
    private static let stepKeysMax = 2000
    /// The leases that one tick visits, after an election and for checkpoints.
    private static let visitsMax = 10_000
    /// The wait until a revocation that had no effect is proposed again, in milliseconds.
    private static let retryDelay: Int64 = 500
    /// etcd's limit, in seconds. It keeps deadlines within an Int64.
    private static let ttlMax: Int64 = 9_000_000_000

    private let timeouts: Timeouts
    /// In milliseconds; nil if there are no checkpoints.
    private let checkpointInterval: Int64?
    private(set) var deadlines = LeaseDeadlines()
    /// The nanoseconds that this member has run since the start of the keeper.
    private var elapsed: Int64 = 0
    private var seenAt: Int64
    /// The nanoseconds for which one command has held up the log.
    private var heldUpFor: Int64 = 0
    /// The leases of earlier terms that may be missing in `deadlines`.
    private var inherited: AnyIterator<Int64>?
    /// The leases that the current pass for checkpoints has not visited.
    private var unrecorded: AnyIterator<Int64>?
    private var passStartedAt: Int64 = 0

    init(_ configuration: EngineConfiguration, _ state: MemberState, now: Int64) {
        (timeouts, seenAt) = (Timeouts(configuration), now)
        checkpointInterval = configuration.v3.checkpointInterval.map {
            $0.inNanoseconds / 1_000_000
        }
        inherited = state.leaseIDs()
    }

    // MARK: Time

    /// The keeper's clock, in milliseconds.
    var time: Int64 { elapsed / 1_000_000 }

    /// Called at least once a tick. The clock leaves out the pauses of this member, because it
    /// could not take keepalives then. Nor can it during a long command.
    mutating func advance(now: Int64, isLogHeldUp: Bool) {
        let gap = now - exchange(&seenAt, with: now)
        let pauseMax = timeouts.heartbeat + timeouts.election / 2
        heldUpFor = isLogHeldUp ? heldUpFor + gap : 0
        guard heldUpFor <= pauseMax else { return }
        elapsed += gap > pauseMax ? timeouts.heartbeat : gap
    }

    private static func milliseconds(_ seconds: Int64) -> Int64 {
        // The clock is rounded down, which the extra millisecond makes up for.
        min(max(seconds, 0), ttlMax) * 1000 + 1
    }

    private func deadline(of lease: LeaseTerms) -> Int64 {
        deadlines[lease.id]
            ?? timeouts.election / 1_000_000 + Self.milliseconds(lease.secondsAfterElection)
    }

    /// Gives deadlines to some of the leases of earlier terms.
    mutating func inherit(_ state: MemberState) {
        for lease in Self.visit(&inherited, state) where deadlines[lease.id] == nil {
            deadlines.set(lease.id, to: deadline(of: lease))
        }
    }

    /// Returns the next leases that still exist, and drops `ids` at its end.
    private static func visit(
        _ ids: inout AnyIterator<Int64>?, _ state: MemberState
    ) -> [LeaseTerms] {
        let next = ids.map { Array($0.prefix(visitsMax)) } ?? []
        if next.count < visitsMax { ids = nil }
        return next.compactMap(state.lease)
    }

    // MARK: Single leases

    /// Starts the time of a lease that was granted or renewed, or forgets one that was revoked.
    /// Returns its TTL, or nil if it does not exist.
    @discardableResult
    mutating func restart(_ id: Int64, _ state: MemberState) -> Int64? {
        guard let lease = state.lease(id) else {
            deadlines.remove(id)
            return nil
        }
        deadlines.set(id, to: time + Self.milliseconds(lease.ttl))
        return lease.ttl
    }

    /// Returns nil if the lease does not exist.
    func secondsLeft(_ id: Int64, _ state: MemberState) -> Int64? {
        state.lease(id).map { min($0.ttl, max(0, deadline(of: $0) - time) / 1000) }
    }

    // MARK: Expiry

    func hasExpired(by time: Int64) -> Bool { deadlines.first.map { $0.time <= time } ?? false }

    /// Returns a step of the leases that had run out at `expiryTime`. They come up again if they
    /// are not revoked.
    mutating func takeExpired(by expiryTime: Int64, _ state: MemberState) -> [Int64] {
        var (ids, keysCount): ([Int64], Int) = ([], 0)
        while ids.count < Self.stepLeasesMax, keysCount < Self.stepKeysMax,
            let first = deadlines.first, first.time <= expiryTime
        {
            deadlines.set(first.id, to: time + Self.retryDelay)
            ids.append(first.id)
            keysCount += state.keyCount(ofLease: first.id)
        }
        return ids
    }

    // MARK: Checkpoints

    /// Returns the checkpoints that are due. A lease needs one if the next leader would give it
    /// over half an interval too much, so one that is renewed often costs no write.
    mutating func takeCheckpoints(_ state: MemberState) -> [LeaseCheckpoint] {
        guard let interval = checkpointInterval else { return [] }
        if unrecorded == nil, time - passStartedAt >= interval {
            (unrecorded, passStartedAt) = (state.leaseIDs(), time)
        }
        return Self.visit(&unrecorded, state).compactMap { lease in
            let left = deadline(of: lease) - time
            guard left > 0, Self.milliseconds(lease.secondsAfterElection) - left > interval / 2
            else { return nil }
            return LeaseCheckpoint(id: lease.id, remainingTTL: (left + 999) / 1000)
        }
    }
}
