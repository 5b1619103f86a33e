/// A follower's attempts to learn the leader's time: see `FollowerClock`. Times are monotonic
/// nanoseconds.
struct LeaderTime {
    /// A command of this member in the log. The next SYNC after it is younger than `askedAt`.
    struct Mark {
        var askedAt: Int64
        /// nil until the command is applied.
        var appliedAt: Int64?
    }

    /// The term whose leader's time is known, or 0.
    private(set) var knownTerm: UInt64 = 0
    /// Answers to earlier questions do not count, because this member was started or paused since.
    private(set) var notBefore: Int64
    private(set) var askedAt: Int64
    private(set) var askedTerm: UInt64 = 0
    private var couldAnswer = false
    private var hasAnsweredWithoutTime = false
    private var nextQuestionAt: Int64
    private(set) var mark: Mark?

    init(startedAt: Int64) {
        (notBefore, askedAt, nextQuestionAt) = (startedAt, startedAt, startedAt)
    }

    /// This member was paused until `now`, and there may be another leader.
    mutating func forget(now: Int64) { self = LeaderTime(startedAt: now) }

    /// Whether to ask now. True at once in a new term, and when the leader becomes able to answer.
    func isQuestionDue(now: Int64, term: UInt64, canAnswer: Bool) -> Bool {
        term != askedTerm || now >= nextQuestionAt || (canAnswer && !couldAnswer)
    }

    mutating func asked(now: Int64, term: UInt64, canAnswer: Bool, nextIn interval: Int64) {
        if term != askedTerm { (mark, hasAnsweredWithoutTime) = (nil, false) }
        (askedAt, askedTerm, couldAnswer) = (now, term, canAnswer)
        nextQuestionAt = now + interval
    }

    mutating func askAgain(at time: Int64) { nextQuestionAt = time }

    /// The leader is a kvd before 0.3.
    mutating func answeredWithoutTime() { hasAnsweredWithoutTime = true }

    /// Whether the leader may be a version that never tells its time. Lost answers do not count as
    /// that.
    var isLeaderSilent: Bool { hasAnsweredWithoutTime || !couldAnswer }

    /// The next question proposes another mark.
    mutating func dropMark() { mark = nil }

    mutating func proposedMark(now: Int64) { mark = Mark(askedAt: now) }

    /// If one SYNC follows several marks, the last one counts, because earlier ones may have waited
    /// for an unreachable leader.
    mutating func markApplied(askedAt: Int64, now: Int64) {
        guard askedAt >= notBefore else { return }
        let appliedAt = mark?.appliedAt
        if let mark, appliedAt != nil, mark.askedAt >= askedAt { return }
        mark = Mark(askedAt: askedAt, appliedAt: appliedAt ?? now)
    }

    mutating func learnt(term: UInt64) { (knownTerm, mark) = (term, nil) }
}
