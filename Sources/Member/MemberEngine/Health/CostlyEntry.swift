import Platform
import RaftModel
import StateMachine

/// Keeps a committed entry waiting while this member has no memory for its `Surplus`.
///
/// The member that admitted it may have a higher limit, or be an etcd. The entry first waits for a
/// measurement. If it does not fit even then:
///
///     follower   stays behind, and exchanges its keys for a snapshot: see `MemoryHealth`
///     leader     offers its place to each voter. If it still leads, it applies the entry, because
///                no other member could send a snapshot.
///
/// That needs a kvd as the leader and a quorum with room. Without those, an entry waits only if its
/// least need exceeds the limit, so that members with equal limits do not all give up their keys.
struct CostlyEntry {
    /// This share of the limit stays free at most. With less than `MemoryRoom` keeps, members with
    /// equal limits apply what one of them admits.
    private static let marginPercent = 4

    private var awaited: Surplus?
    private var index: UInt64 = 0
    private var waitsSince: Int64 = 0
    /// The voters that were offered the leadership for this entry, or for one shortly before.
    private var offered: [MemberID] = []
    private var offeredAt: Int64 = 0
    private let electionTimeout: Int64

    init(_ configuration: EngineConfiguration) {
        electionTimeout = Timeouts(configuration).election
    }

    var waits: Bool { awaited != nil }

    /// Whether the entry has waited longer than an election takes.
    func isOverdue(now: Int64) -> Bool { waits && now - waitsSince >= 2 * electionTimeout }

    mutating func wait(for surplus: Surplus, at index: UInt64, now: Int64) {
        awaited = surplus
        guard index != self.index else { return }
        if now - offeredAt > 10 * electionTimeout { offered = [] }
        (self.index, waitsSince) = (index, now)
    }

    /// Ends the wait, and returns what the entry needs.
    @discardableResult
    mutating func release() -> Allowance? { awaited.take().map(Allowance.init(exactly:)) }

    /// Returns the allowance until the next measurement, which is nil without a limit.
    ///
    /// - Parameter canStayBehind: whether other members can carry on, and send a snapshot.
    mutating func measured(_ use: MemoryUse?, canStayBehind: Bool) -> Allowance? {
        let allowance = use.map(canStayBehind ? Self.safeAllowance : Self.lastAllowance)
        if let awaited, allowance?.covers(awaited) != false { release() }
        return allowance
    }

    /// Returns each of `voters` once, so that leaders do not pass an entry around for good.
    mutating func nextHeir(among voters: [MemberID], now: Int64) -> MemberID? {
        guard let heir = voters.first(where: { !offered.contains($0) }) else { return nil }
        offered.append(heir)
        offeredAt = now
        return heir
    }

    private static func safeAllowance(at use: MemoryUse) -> Allowance {
        let margin = min(
            MemoryCeiling.marginBytes(of: use.limitBytes), use.bytes(percent: marginPercent))
        let bytesMax = use.limitBytes - margin
        // A deletion's small blocks fit into the holes of the heap, and a large value may not.
        return Allowance(
            additionBytes: bytesMax - use.residentBytes, deletionBytes: bytesMax - use.usedBytes,
            deletedCountMin: MemoryRoom.smallDeletionCount, countsPeak: true)
    }

    private static func lastAllowance(at use: MemoryUse) -> Allowance {
        let bytes = use.limitBytes - use.usedBytes
        return Allowance(
            additionBytes: bytes, deletionBytes: bytes,
            deletedCountMin: MemoryRoom.smallDeletionCount, countsPeak: false)
    }
}
