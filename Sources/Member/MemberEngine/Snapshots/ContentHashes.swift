import RaftModel

/// Compares the members' stores by their hashes at the same entries.
///
/// At regular indices and at each start of a member, each kvd reports the hash of its store through
/// the log, so that all members see all reports in the same order. Members that applied the same
/// entries have the same store. If one differs from a majority, it was restored from another
/// backup, its memory or disk has changed data, or it has a bug that the others do not have.
///
/// Members that have inherited different stores may have no majority. So in the round of a
/// member's first start, a follower that differs from the leader reports again after a while, with
/// the leader's hash. The log then decides as in any round.
struct ContentHashes: Sendable {
    enum Verdict: Equatable, Sendable {
        /// This member agrees with a majority, or there are too few reports yet.
        case fine
        /// A majority has a different store than this member at this index.
        case differs(index: UInt64, own: UInt64, theirs: UInt64)
        /// All members have reported, and there is no majority.
        case noMajority(index: UInt64)
    }

    private struct Round: Sendable {
        var own: UInt64?
        var reports: [MemberID: UInt64] = [:]
        var isSettled = false
        /// When to side with the leader, on the monotonic clock; nil for never.
        var yieldsAt: Int64?
        /// When to report again, if this member's report is not in the log by then.
        var repeatsAt: Int64?
    }

    /// The number of rounds kept. Reports for older ones are ignored.
    private static let roundsMax = 8
    private var rounds: [(index: UInt64, round: Round)] = []

    /// Records the hash of this member's store after entry `index`.
    ///
    /// - Parameter yieldingAt: the time from which the leader's store counts if no majority agrees.
    mutating func record(own hash: UInt64, at index: UInt64, yieldingAt: Int64? = nil) {
        withRound(at: index) { ($0.own, $0.yieldsAt) = (hash, yieldingAt) }
    }

    /// Returns a hash of the leader that this member is to report as its own. The report can get
    /// lost, so it is due again at `next`.
    mutating func yield(
        to leader: MemberID, now: Int64, next: Int64
    ) -> (index: UInt64, hash: UInt64)? {
        for (position, (index, round)) in rounds.enumerated() where !round.isSettled {
            guard let due = round.yieldsAt, due <= now, let hash = round.reports[leader],
                hash != round.own
            else { continue }
            rounds[position].round.yieldsAt = next
            return (index, hash)
        }
        return nil
    }

    mutating func expectOwnReport(at index: UInt64, by time: Int64) {
        withRound(at: index) { $0.repeatsAt = time }
    }

    /// Returns a report of `member` that is overdue in an open round. It is due again at `next`.
    mutating func lostReport(of member: MemberID, now: Int64, next: Int64) -> (
        index: UInt64, hash: UInt64
    )? {
        for (position, (index, round)) in rounds.enumerated() where !round.isSettled {
            guard let due = round.repeatsAt, due <= now, let own = round.own,
                round.reports[member] == nil
            else { continue }
            rounds[position].round.repeatsAt = next
            return (index, own)
        }
        return nil
    }

    mutating func removeAll() { rounds.removeAll() }

    /// Takes a member's report. `voters` are the current voters.
    mutating func report(
        _ hash: UInt64, at index: UInt64, by member: MemberID, voters: [MemberID]
    ) -> Verdict {
        withRound(at: index) { round in
            round.reports[member] = hash
            guard !round.isSettled, let own = round.own else { return .fine }
            let counted = round.reports.filter { voters.contains($0.key) }
            var votes: [UInt64: Int] = [:]
            for hash in counted.values { votes[hash, default: 0] += 1 }
            if let agreed = votes.first(where: { $0.value > voters.count / 2 })?.key {
                round.isSettled = true
                guard agreed != own else { return .fine }
                return .differs(index: index, own: own, theirs: agreed)
            }
            guard counted.count == voters.count, voters.count > 1, round.yieldsAt == nil else {
                return .fine
            }
            round.isSettled = true
            return .noMajority(index: index)
        } ?? .fine
    }

    @discardableResult
    private mutating func withRound<Result>(
        at index: UInt64, _ body: (inout Round) -> Result
    ) -> Result? {
        if let position = rounds.firstIndex(where: { $0.index == index }) {
            return body(&rounds[position].round)
        }
        if let oldest = rounds.first, rounds.count == Self.roundsMax {
            guard index > oldest.index else { return nil }
            rounds.removeFirst()
        }
        var round = Round()
        let result = body(&round)
        let position = rounds.firstIndex { $0.index > index } ?? rounds.count
        rounds.insert((index, round), at: position)
        return result
    }
}
