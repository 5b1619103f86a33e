import Cluster
import Logging
import Raft
import RaftModel
import StateMachine

/// The cluster's time. The leader keeps it, and followers ask for it.
///
///     follower   ── readIndex ───────────▶ leader      asked at a
///                ◀── readIndexResponse, t ──           the leader's time is at most t + (now - a)
///
/// A time to live counts from the arrival of the request. After a start, this member's clock
/// continues from the last SYNC in the log and can be far behind the leader's. So a command with a
/// time to live is proposed only when the leader's time is known: heard in this term, since the
/// start, and since this member was last paused. `ClusterClock` explains why a change of leader
/// never shortens a time to live.
///
/// If some member is an etcd 2.3, or the leader an older kvd, the leader does not answer. Then this
/// member puts a command into the log, and the next SYNC after it tells the time.
extension Engine {
    /// The cluster's time in Unix nanoseconds, from which expirations are computed.
    package var clusterTime: Int64 { state.clusterTime(monotonic: now, wall: wallNow) }

    /// Added to expirations wherever clients see them: see `WallStamp`.
    package var wallOffset: Int64 { state.clock.wallOffset }

    /// How far this machine's wall clock is ahead of the time that clients are told, in
    /// nanoseconds; nil while the cluster's time is unknown.
    package var wallClockLead: Int64? { isTimeKnown ? wallNow &- clusterTime &- wallOffset : nil }

    /// The last jump of this machine's wall clock and its age, in nanoseconds.
    package var wallClockJump: (size: Int64, age: Int64)? {
        wallClocks.lastJump.map { ($0.nanoseconds, now - $0.at) }
    }

    /// Whether `clusterTime` is exact enough to compute an expiration.
    var isTimeKnown: Bool {
        guard raft.leader != .none, !mayBeDeposed else { return false }
        return (raft.isLeader ? state.clock.term : leaderTime.knownTerm) == raft.term
    }

    var electionTimeout: Int64 { heartbeatNanoseconds * Int64(configuration.electionTicks) }

    /// Records that a client has sent a request.
    package func noteClient() { clientSeenAt = now }

    // MARK: On the leader

    private static var idleSyncInterval: Int64 { 10_000_000_000 }
    /// How long clients count as present after a request.
    private static var clientPresence: Int64 { 3_000_000_000 }

    /// Old versions of etcdctl judge a cluster's health by its log's growth, so SYNCs are frequent
    /// while there are clients. Otherwise they only carry the clock over changes of leader.
    private var syncInterval: Int64 {
        let isNeeded =
            state.hasExpirations || raft.features != .kvd
            || now - clientSeenAt < Self.clientPresence || state.clock.term != raft.term
            || wallClocks.lastJump.map { $0.at >= lastSyncProposedAt } ?? false
        guard isNeeded else { return Self.idleSyncInterval }
        // A tick that comes slightly early must not delay the SYNC to the next tick.
        let interval = MemberEngine.syncIntervalNanoseconds
        return interval - min(heartbeatNanoseconds, interval) / 2
    }

    func syncIfDue() {
        guard now - lastSyncProposedAt >= syncInterval || lastSyncTerm != raft.term else { return }
        (lastSyncProposedAt, lastSyncTerm) = (now, raft.term)
        var view = RequestView()
        view.method = .sync
        let clocks = wallClocks.poll(of: membership.ids, ownWall: wallNow, now: now)
        view.time = state.clock.lead(
            term: raft.term, monotonic: now, wall: wallNow, quorumWall: clocks.reached)
        clocks.stamp(time: view.time, offset: wallOffset).write(into: &view)
        proposeAtOnce(view, id: requestIDs.next())
    }

    /// Does not use the queue, because commands in the queue may wait for this one. It may get
    /// lost.
    private func proposeAtOnce(_ view: RequestView, id: UInt64) {
        var view = view
        view.id = id
        do throws(ProposalError) { try raft.propose([Entry(data: view.encoded())]) } catch {
            raftLog.debug("a command of the clock's was not taken: \(error)")
        }
    }

    func heardWallClock(_ answer: Message) {
        guard answer.commit != 0, membership[answer.from] != nil else { return }
        wallClocks.heard(Int64(bitPattern: answer.commit), from: answer.from, now: now)
    }

    /// Adds the cluster's time to this turn's answers to read indices, and this machine's wall time
    /// to its votes and its answers to heartbeats.
    func tellTime() {
        guard isTimeAsked else { return }
        isTimeAsked = false
        let time = isTimeKnown ? UInt64(bitPattern: clusterTime) : Self.timeIsComing
        for i in effects.messages.indices {
            switch effects.messages[i].kind {
            case .readIndexResponse: effects.messages[i].commit = time
            case .voteResponse, .heartbeatResponse:
                guard raft.isKvd(effects.messages[i].to) else { continue }
                effects.messages[i].commit = UInt64(bitPattern: wallNow)
            default: break
            }
        }
    }

    /// Sent instead of a time while the leader's first SYNC is not applied yet.
    private static var timeIsComing: UInt64 { 1 }

    // MARK: On a follower

    /// Marks the contexts of questions for the time. Those of reads are lower.
    private static var questionFlag: UInt64 { 1 << 63 }
    static func question(at time: Int64) -> UInt64 { UInt64(bitPattern: time) | questionFlag }
    /// The interval between questions while there are clients. Clocks drift, and the questions tell
    /// the leader that there are clients.
    private static var refreshInterval: Int64 { 1_000_000_000 }

    func askForTime() {
        let canAnswer = raft.features.readIndex
        guard !raft.isLeader, raft.leader != .none,
            leaderTime.isQuestionDue(now: now, term: raft.term, canAnswer: canAnswer)
        else { return }
        let isKnown = isTimeKnown && catchingUp.goal != nil
        guard !isKnown || clientSeenAt > leaderTime.askedAt else { return }
        let isRepeated = leaderTime.askedTerm == raft.term
        leaderTime.asked(
            now: now, term: raft.term, canAnswer: canAnswer,
            nextIn: isKnown ? Self.refreshInterval : electionTimeout / 2)
        let answer = raft.readIndex(context: Self.question(at: now))
        // The leader does not answer if it does not know that all members are kvds.
        if !isKnown, answer == .unsupported || isRepeated { placeMark() }
    }

    /// Takes the leader's answer to a read index.
    func heardTime(_ message: Message) {
        guard message.from == raft.leader, message.term == raft.term,
            let context = Raft.number(from: message.context)
        else { return }
        let askedAt = Int64(bitPattern: context & ~Self.questionFlag)
        guard context >= Self.questionFlag, askedAt >= leaderTime.notBefore, askedAt <= now else {
            return
        }
        catchingUp.learnt(message.index)
        // An old answer says too little about the leader's clock.
        guard now - askedAt <= electionTimeout else { return }
        switch message.commit {
        case 0:
            leaderTime.answeredWithoutTime()
            if !isTimeKnown { placeMark() }
        case Self.timeIsComing: leaderTime.askAgain(at: now + heartbeatNanoseconds)
        case let time:
            state.clock.heardLeader(Int64(bitPattern: time), since: askedAt)
            leaderTime.learnt(term: raft.term)
        }
    }

    // MARK: Through the log

    private func placeMark() {
        if let mark = leaderTime.mark, let appliedAt = mark.appliedAt {
            let patience = electionTimeout + 2 * MemberEngine.syncIntervalNanoseconds
            guard now - appliedAt >= patience, leaderTime.isLeaderSilent,
                state.clock.synced != nil
            else { return }
            // A leader that cannot commit writes no SYNC either. If a second mark comes through
            // without one, the leader is idle.
            guard mark.askedAt - appliedAt < patience else { return guessTime() }
        } else {
            leaderTime.placedMark(now: now)
        }
        let id = requestIDs.next()
        pending.add(.timeMark(askedAt: now), id: id, deadline: now + requestTimeout)
        Self.withReadOfAll { proposeAtOnce($0, id: id) }
    }

    func timeMarkApplied(askedAt: Int64) { leaderTime.markApplied(askedAt: askedAt, now: now) }

    /// Called when a SYNC is applied.
    func synced(_ time: Int64) {
        guard let mark = leaderTime.mark, mark.appliedAt != nil, !raft.isLeader else { return }
        // The SYNC can be younger than the question by this much, and keys would live too long.
        guard now - mark.askedAt <= electionTimeout + 2 * MemberEngine.syncIntervalNanoseconds
        else {
            return leaderTime.dropMark()
        }
        state.clock.heardLeader(time, since: mark.askedAt)
        leaderTime.learnt(term: raft.term)
    }

    /// The leader is an idle older kvd. Its clock is ahead of the last SYNC by at most its
    /// interval.
    private func guessTime() {
        let time = state.clock.asLeader(monotonic: now, wall: wallNow)
        state.clock.heardLeader(time &+ Self.idleSyncInterval &+ electionTimeout, since: now)
        leaderTime.learnt(term: raft.term)
    }
}
