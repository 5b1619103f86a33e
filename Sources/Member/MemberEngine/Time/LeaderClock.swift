import Cluster
import Raft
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
    var expirySteps: ExpirySteps
    private var lastSyncTerm: UInt64 = 0
    /// The end of the log after the last SYNC was proposed.
    var lastSyncIndex: UInt64 = 0
    /// The time of the last write or v2 request here or, as far as a leader knows, on other
    /// members.
    private(set) var clientSeenAt = Int64.min / 2

    init(_ configuration: EngineConfiguration, now: Int64) {
        (timeouts, lastSyncAt) = (Timeouts(configuration), now)
        expirySteps = ExpirySteps(configuration)
    }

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

    /// Whether a SYNC must follow the applied entries without waiting for the next turn.
    func isSyncUrgent(term: UInt64, applied: UInt64) -> Bool {
        term != lastSyncTerm || expirySteps.isNextDue(applied: applied)
    }

    /// Returns the SYNC that is due, if any.
    ///
    /// - Parameters:
    ///   - raft: stays as it is. The caller would copy it for a plain parameter.
    ///   - name: for a history that has none; nil if it must not get one yet.
    ///   - hasWork: whether writes are queued, or an archive needs the time.
    mutating func nextSync(
        _ state: MemberState, _ raft: inout Raft, name: ClusterHistory.Name?, hasWork: Bool,
        now: Int64,
        wall: Int64
    ) -> ClusterCommand? {
        let (term, isShared) = (raft.term, state.logMode.release != nil)
        guard !isShared || state.hasExpirations else { return nil }
        let isNaming = name != nil && state.history.name == nil && state.logMode == .own
        let isNeeded =
            state.hasExpirations || raft.features != .kvd || state.clock.term != term || isNaming
        let isIdle = raft.lastIndex == lastSyncIndex && !hasWork && !state.hasLeases
        guard
            isSyncUrgent(term: term, applied: state.appliedIndex)
                || isSyncDue(isNeeded: isNeeded, isIdle: isIdle, now: now)
        else { return nil }
        var sync = sync(
            &state.clock, term: term, voters: state.membership.ids,
            areVotersChanging: state.appliedIndex < raft.pendingConfIndex, now: now, wall: wall)
        guard !isShared else {
            state.clock.heardLeader(wall, since: now)
            return .sync(time: wall, WallStamp(offset: 0, bound: nil))
        }
        if isNaming, case .sync(let time, let stamp, _, _) = sync {
            var history = state.history
            history.name = name
            sync = .sync(time: time, stamp, naming: history)
        }
        return expirySteps.divide(sync, state, index: raft.lastIndex + 1, term: term)
    }

    /// Old versions of etcdctl judge a cluster's health by its log's growth, so SYNCs are frequent
    /// while there are clients. Otherwise they only date the entries around them.
    ///
    /// - Parameters:
    ///   - isNeeded: whether the state or another member needs frequent SYNCs.
    ///   - isIdle: whether there is nothing to date.
    func isSyncDue(isNeeded: Bool, isIdle: Bool, now: Int64) -> Bool {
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
    func isOffsetStale(_ state: MemberState, now: Int64, wall: Int64) -> Bool {
        guard isSyncOld(now: now) else { return false }
        let (clock, voters) = (state.clock, state.membership.ids)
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
