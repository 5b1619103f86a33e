import Raft
import RaftModel
import StateMachine

/// A follower's part of the cluster's time: it learns the leader's clock by a `TimeQuestion`.
///
/// A time to live counts from the arrival of the request. After a start, this member's clock
/// continues from the last SYNC in the log and can be far behind the leader's. So a command with a
/// time to live is proposed only when the leader's time is known: heard in this term, since the
/// start, and since this member was last paused. `ClusterClock` explains why a change of leader
/// never shortens a time to live.
///
/// If some member is an etcd 2.3, or the leader a kvd before 0.3, the leader does not answer. Then
/// this member puts a mark into the log, and the next SYNC after it has the time. `now` is
/// monotonic nanoseconds.
struct FollowerClock {
    /// The interval between questions while there are clients. Clocks drift, and the questions show
    /// the leader that there are clients.
    private static let refreshInterval: Int64 = 1_000_000_000

    private let timeouts: Timeouts
    private var attempts: LeaderTime
    /// The last time at which a SYNC or an answer corrected the clock.
    private var correctedAt = Int64.min / 2

    init(_ timeouts: Timeouts, now: Int64) {
        (self.timeouts, attempts) = (timeouts, LeaderTime(startedAt: now))
    }

    /// The term whose leader's time is known, or 0.
    var knownTerm: UInt64 { attempts.knownTerm }

    /// This member was paused until `now`, and there may be another leader.
    mutating func forget(now: Int64) { attempts.forget(now: now) }

    /// Whether the leader has stopped writing SYNCs.
    func isLeaderIdle(now: Int64) -> Bool { now - correctedAt > Timeouts.idleSync + Timeouts.sync }

    /// Clocks drift apart while the leader is idle, so a time to live needs a new question.
    mutating func forgetIfStale(now: Int64) {
        if knownTerm != 0, isLeaderIdle(now: now) { forget(now: now) }
    }

    // MARK: By a question

    /// Asks the leader if a question is due. Returns whether the time has to come by a mark.
    mutating func ask(_ raft: inout Raft, isKnown: Bool, clientSeenAt: Int64, now: Int64) -> Bool {
        assert(!raft.isLeader && raft.leader != .none, "only a follower asks, and its leader")
        let (term, canAnswer) = (raft.term, raft.features.readIndex)
        guard attempts.isQuestionDue(now: now, term: term, canAnswer: canAnswer),
            !isKnown || clientSeenAt > attempts.askedAt
        else { return false }
        let isRepeated = attempts.askedTerm == term
        attempts.asked(
            now: now, term: term, canAnswer: canAnswer,
            nextIn: isKnown ? Self.refreshInterval : timeouts.election / 2)
        let answer = raft.readIndex(context: TimeQuestion.context(askedAt: now))
        // A leader before 0.5.1 does not answer unless it knows that all members are kvds.
        return !isKnown && (answer == .unsupported || isRepeated)
    }

    /// Returns the time of the question that a message answers, or nil if the question is not one
    /// since the last start or pause.
    func askedAt(answeredBy answer: Message, now: Int64) -> Int64? {
        guard let askedAt = TimeQuestion.askedAt(in: answer),
            askedAt >= attempts.notBefore, askedAt <= now
        else { return nil }
        return askedAt
    }

    /// Sets `clock` by the leader's answer. Returns true if the leader never answers with a time.
    mutating func read(
        _ answer: Message, askedAt: Int64, into clock: inout ClusterClock, now: Int64
    ) -> Bool {
        // An old answer says too little about the leader's clock.
        guard now - askedAt <= timeouts.election else { return false }
        switch answer.toldTime {
        case TimeQuestion.noTime: attempts.answeredWithoutTime()
        case TimeQuestion.timeIsComing: attempts.askAgain(at: now + timeouts.heartbeat)
        case let time: set(&clock, to: time, since: askedAt, term: answer.term)
        }
        return answer.toldTime == TimeQuestion.noTime
    }

    // MARK: By a mark in the log

    /// The longest wait for the SYNC after a mark, if the leader writes them frequently.
    private var syncWait: Int64 { timeouts.election + 2 * Timeouts.sync }

    /// Returns whether to propose a mark now. Sets `clock` to a guess if the leader is idle.
    mutating func beginMark(
        _ clock: inout ClusterClock, term: UInt64, now: Int64, wall: Int64
    ) -> Bool {
        guard let mark = attempts.mark, let appliedAt = mark.appliedAt else {
            attempts.proposedMark(now: now)
            return true
        }
        guard now - appliedAt >= syncWait, attempts.isLeaderSilent, clock.synced != nil else {
            return false
        }
        // A leader that cannot commit writes no SYNC either. If a second mark comes through
        // without one, the leader is an idle kvd before 0.3.
        guard mark.askedAt - appliedAt >= syncWait else { return true }
        // Its clock is ahead of the last SYNC by at most its interval.
        let time = clock.asLeader(monotonic: now, wall: wall) &+ Timeouts.idleSync
        set(&clock, to: time &+ timeouts.election, since: now, term: term)
        return false
    }

    mutating func markApplied(askedAt: Int64, now: Int64) {
        attempts.markApplied(askedAt: askedAt, now: now)
    }

    /// Sets `clock` by an applied SYNC, if it follows a mark.
    mutating func synced(_ time: Int64, _ clock: inout ClusterClock, term: UInt64, now: Int64) {
        correctedAt = now
        guard let mark = attempts.mark, mark.appliedAt != nil else { return }
        // The SYNC can be younger than the question by this much, and keys would live too long.
        guard now - mark.askedAt <= syncWait else { return attempts.dropMark() }
        set(&clock, to: time, since: mark.askedAt, term: term)
    }

    private mutating func set(
        _ clock: inout ClusterClock, to time: Int64, since: Int64, term: UInt64
    ) {
        clock.heardLeader(time, since: since)
        attempts.learnt(term: term)
        correctedAt = max(correctedAt, since)
    }
}
