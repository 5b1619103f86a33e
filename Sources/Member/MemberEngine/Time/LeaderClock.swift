import RaftModel
import StateMachine

/// A leader's part of the cluster's time: when a SYNC is due, and what it says. `now` is monotonic
/// nanoseconds.
struct LeaderClock {
    /// How long clients count as present after a request.
    private static let clientPresence: Int64 = 3_000_000_000

    private let timeouts: Timeouts
    private var lastSyncAt: Int64
    private var wallClocks = WallClocks()
    private(set) var lastSyncTerm: UInt64 = 0
    /// The end of the log after the last SYNC was proposed.
    var lastSyncIndex: UInt64 = 0
    /// The time of the last write or v2 request here or, as far as a leader knows, on other
    /// members.
    private(set) var clientSeenAt = Int64.min / 2

    init(_ timeouts: Timeouts, now: Int64) { (self.timeouts, lastSyncAt) = (timeouts, now) }

    /// The last jump of this machine's wall clock.
    var lastJump: (nanoseconds: Int64, at: Int64)? { wallClocks.lastJump }

    mutating func sawClient(now: Int64) { clientSeenAt = now }

    mutating func readWallClock(_ wall: Int64, now: Int64) {
        wallClocks.readOwn(wall: wall, now: now)
    }

    /// Reads the wall time in a voter's vote or answer to a heartbeat.
    mutating func readWallClock(in answer: Message, now: Int64) {
        guard answer.toldTime != TimeQuestion.noTime else { return }
        wallClocks.heard(answer.toldTime, from: answer.from, now: now)
    }

    /// Old versions of etcdctl judge a cluster's health by its log's growth, so SYNCs are frequent
    /// while there are clients. Otherwise they only date the entries around them.
    ///
    /// - Parameters:
    ///   - isNeeded: whether the state or another member needs frequent SYNCs.
    ///   - isIdle: whether there is nothing to date.
    func isSyncDue(term: UInt64, isNeeded: Bool, isIdle: Bool, now: Int64) -> Bool {
        guard term == lastSyncTerm else { return true }
        let isFrequent =
            isNeeded || now - clientSeenAt < Self.clientPresence
            || lastJump.map { $0.at >= lastSyncAt } ?? false
        // A tick that comes slightly early must not delay the SYNC to the next tick.
        let frequent = Timeouts.sync - min(timeouts.heartbeat, Timeouts.sync) / 2
        return isFrequent ? now - lastSyncAt >= frequent : !isIdle && isSyncOld(now: now)
    }

    /// Whether the last SYNC is too old to date an entry. A restore to a time relies on this limit.
    func isSyncOld(now: Int64) -> Bool { now - lastSyncAt >= Timeouts.idleSync }

    /// Whether the voters' wall clocks have moved away from the time that clients are told.
    func isOffsetStale(_ clock: ClusterClock, voters: [MemberID], now: Int64, wall: Int64) -> Bool {
        let time = clock.asLeader(monotonic: now, wall: wall)
        let poll = wallClocks.poll(of: voters, ownWall: wall, now: now)
        return poll.stamp(time: time, offset: clock.wallOffset).offset != clock.wallOffset
    }

    /// Returns the SYNC to propose, and sets `clock` to lead.
    ///
    /// - Parameter areVotersChanging: whether the SYNC follows a conf change that is not applied.
    ///   It then gets no bound, because the quorums of the new voters have other clocks.
    mutating func sync(
        _ clock: inout ClusterClock, term: UInt64, voters: [MemberID], areVotersChanging: Bool,
        now: Int64, wall: Int64
    ) -> ClusterCommand {
        assert(term >= lastSyncTerm, "terms never go back")
        (lastSyncAt, lastSyncTerm) = (now, term)
        let poll = wallClocks.poll(of: voters, ownWall: wall, now: now)
        let time = clock.lead(term: term, monotonic: now, wall: wall, quorumWall: poll.reached)
        var stamp = poll.stamp(time: time, offset: clock.wallOffset)
        if areVotersChanging { stamp.bound = nil }
        return .sync(time: time, stamp)
    }

    /// Adds the cluster's time to answers to read indices, and this machine's wall time to votes
    /// and answers to heartbeats.
    ///
    /// - Parameter clusterTime: nil if it is unknown.
    static func stamp(
        _ messages: inout [Message], clusterTime: Int64?, wall: Int64, isKvd: (MemberID) -> Bool
    ) {
        for i in messages.indices {
            switch messages[i].kind {
            case .readIndexResponse:
                messages[i].toldTime = clusterTime ?? TimeQuestion.timeIsComing
            case .voteResponse, .heartbeatResponse:
                if isKvd(messages[i].to) { messages[i].toldTime = wall }
            default: break
            }
        }
    }
}
