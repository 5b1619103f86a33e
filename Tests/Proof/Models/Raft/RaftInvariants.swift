package import RaftModel

/// The safety properties of Raft (Raft paper, figure 3), checked for all members of a cluster.
///
/// It is told what members write, send and commit, and shares no code with their Raft. The
/// simulator and the tests of `Raft` use it. A method throws a `Violation` if a property does not
/// hold.
package struct RaftInvariants {
    private struct EntryID: Hashable {
        var index: UInt64
        var term: UInt64
    }

    private struct Content: Equatable {
        var previousTerm: UInt64
        var digest: UInt64

        init(_ entry: Entry, previousTerm: UInt64) {
            var digest = Digest()
            digest.add(UInt64(entry.kind.rawValue))
            entry.data.withUnsafeBytes { digest.add($0) }
            (self.previousTerm, self.digest) = (previousTerm, digest.value)
        }
    }

    private struct Ballot: Hashable {
        var member: MemberID
        var term: UInt64
    }

    private struct Committed {
        var term: UInt64
        /// The term of the leader that committed the entry.
        var leaderTerm: UInt64
    }

    private var leaders: [UInt64: MemberID] = [:]
    private var votes: [Ballot: MemberID] = [:]
    private var contents: [EntryID: Content] = [:]
    /// Entries that were written and are not committed yet, with the time of the write.
    private var uncommitted: [EntryID: (entry: Entry, writtenAt: Int64)] = [:]
    private var committed: [Committed] = []

    package init() {}

    package var committedCount: UInt64 { UInt64(committed.count) }

    package func committedTerm(at index: UInt64) -> UInt64? {
        guard index > 0, index <= committedCount else { return nil }
        return committed[Int(index) - 1].term
    }

    /// Adds the entries that the log of every founder begins with.
    package mutating func begins(with entries: [Entry]) {
        for entry in entries {
            let previousTerm = entry.index == 1 ? 0 : entry.term
            contents[EntryID(index: entry.index, term: entry.term)] = Content(
                entry, previousTerm: previousTerm)
            committed.append(Committed(term: entry.term, leaderTerm: 0))
        }
    }

    /// Log matching: index and term identify one entry and everything before it.
    package mutating func writes(
        _ entries: [Entry], previousTerm: UInt64, by member: MemberID, at time: Int64 = 0
    ) throws(Violation) {
        var previousTerm = previousTerm
        for entry in entries {
            let id = EntryID(index: entry.index, term: entry.term)
            let content = Content(entry, previousTerm: previousTerm)
            if let known = contents[id] {
                guard known == content else {
                    throw Violation(
                        "log matching",
                        "\(member) has another entry \(entry.index) of term \(entry.term)")
                }
            } else {
                contents[id] = content
                uncommitted[id] = (entry, time)
            }
            previousTerm = entry.term
        }
    }

    // MARK: Messages

    /// A member votes once in a term, and promises only what is durable.
    ///
    /// - Parameters:
    ///   - durable: the sender's durable term and vote.
    ///   - lastIndex: the last entry that is durable on the sender.
    package mutating func sends(
        _ message: Message, durable: HardState, lastIndex: UInt64
    ) throws(Violation) {
        switch message.kind {
        case .vote:
            try votes(for: message.from, by: message.from, term: message.term, durable)
        case .voteResponse where !message.reject:
            try votes(for: message.to, by: message.from, term: message.term, durable)
        case .appendResponse where !message.reject && message.index > lastIndex:
            throw Violation(
                "durable before acknowledged",
                "\(message.from) acknowledges entry \(message.index), but only \(lastIndex) is "
                    + "durable there")
        default: break
        }
    }

    private mutating func votes(
        for candidate: MemberID, by member: MemberID, term: UInt64, _ durable: HardState
    ) throws(Violation) {
        let known = votes.updateValue(candidate, forKey: Ballot(member: member, term: term))
        if let known, known != candidate {
            throw Violation(
                "one vote a term",
                "\(member) votes for \(known) and for \(candidate) in term \(term)")
        }
        if durable.term > term || (durable.term == term && durable.vote == candidate) { return }
        throw Violation(
            "durable before voted",
            "\(member) votes for \(candidate) in term \(term), but its disk has a vote for "
                + "\(durable.vote) in term \(durable.term)")
    }

    // MARK: Leaders and commits

    /// Election safety and leader completeness: a term has one leader, and a new leader has every
    /// entry that was committed before.
    ///
    /// - Parameters:
    ///   - baseIndex: the entry before the first one in the leader's log.
    ///   - termAt: returns the term of an entry in that log.
    package mutating func leads(
        _ member: MemberID, term: UInt64, baseIndex: UInt64, termAt: (UInt64) -> UInt64?
    ) throws(Violation) {
        if let known = leaders[term] {
            guard known == member else {
                throw Violation("election safety", "\(known) and \(member) lead term \(term)")
            }
            return
        }
        leaders[term] = member
        for (offset, entry) in committed.enumerated().reversed() {
            let index = UInt64(offset) + 1
            if index < baseIndex { break }
            guard entry.leaderTerm < term, termAt(index) != entry.term else { continue }
            throw Violation(
                "leader completeness", "\(member) leads term \(term) without entry \(index)")
        }
    }

    /// A leader counts members only for an entry of its own term (figure 8), which also commits all
    /// earlier entries. To be called when a leader's commit index moves, before `commits`.
    package func counts(
        _ index: UInt64, term: UInt64, by member: MemberID, leaderTerm: UInt64
    ) throws(Violation) {
        guard index > committedCount, term != leaderTerm else { return }
        throw Violation(
            "commit by counting",
            "\(member) leads term \(leaderTerm) and commits entry \(index), "
                + "which is of term \(term)"
        )
    }

    /// An entry is durable on a majority before any member commits it, and all members commit the
    /// same entries. To be called for each entry, in order.
    ///
    /// - Parameters:
    ///   - memberTerm: the term of the member that commits it.
    ///   - hasQuorum: returns whether a majority has the entry durably.
    /// - Returns: the entry and the time of its write, if no member has committed it before.
    package mutating func commits(
        _ index: UInt64, term: UInt64, by member: MemberID, memberTerm: UInt64,
        hasQuorum: () -> Bool
    ) throws(Violation) -> (entry: Entry, writtenAt: Int64)? {
        if let known = committedTerm(at: index) {
            guard known == term else {
                throw Violation(
                    "state machine safety",
                    "\(member) commits entry \(index) of term \(term), others of term \(known)")
            }
            return nil
        }
        guard hasQuorum() else {
            throw Violation(
                "durable on a majority before committed",
                "\(member) commits entry \(index) of term \(term), which no majority has durably")
        }
        let id = EntryID(index: index, term: term)
        guard index == committedCount + 1, let new = uncommitted.removeValue(forKey: id) else {
            throw Violation(
                "commit within the log", "no member wrote entry \(index) of term \(term)")
        }
        committed.append(Committed(term: term, leaderTerm: memberTerm))
        return new
    }
}
