import Cluster
import MemberEngine
import Models
import V2Store
import Raft
import RaftModel
import StateMachine

/// Checks what must always hold: `RaftInvariants`, and what kvd promises beyond them.
///
/// It sees what members write, send, commit and answer, and shares no code with their Raft.
struct InvariantChecker {
    let reference: ReferenceState
    var expiry: ExpiryChecker
    let v3: V3Checker
    private var raft = RaftInvariants()
    /// The last entry that any client was told of, and the store's index after it.
    private(set) var acknowledgedIndex: UInt64 = 0
    private(set) var acknowledgedStoreIndex: UInt64 = 0

    /// The committed entries that the workloads have not seen yet.
    var newEntries: [Entry] = []

    /// Virtual time.
    var now: Int64 = 0

    init(historyEventsMax: Int, expiry: ExpiryChecker, v3: V3Checker) {
        reference = ReferenceState(historyEventsMax: historyEventsMax)
        (self.expiry, self.v3) = (expiry, v3)
    }

    var committedCount: UInt64 { raft.committedCount }

    // MARK: Raft

    /// Adds the entries that the log of every founder begins with.
    mutating func begins(with entries: [Entry]) {
        raft.begins(with: entries)
        for entry in entries { reference.apply(entry) }
    }

    mutating func begins(with history: EtcdHistory) {
        reference.importKeys(of: history)
        v3.begins(with: history)
        begins(with: history.entries)
    }

    mutating func writes(
        _ entries: [Entry], previousTerm: UInt64, by member: MemberID
    ) throws(Violation) {
        try raft.writes(entries, previousTerm: previousTerm, by: member, at: now)
    }

    mutating func sends(_ message: Message, durable: ObservedLog) throws(Violation) {
        let hardState = HardState(term: durable.term, vote: durable.vote)
        try raft.sends(message, durable: hardState, lastIndex: durable.lastIndex)
    }

    mutating func leads(_ member: MemberID, term: UInt64, log: ObservedLog) throws(Violation) {
        try raft.leads(member, term: term, baseIndex: log.baseIndex, termAt: log.term(at:))
    }

    /// A member's commit index has moved from `known` to `commit`.
    ///
    /// - Parameter hasQuorum: whether a majority has an entry durably, given the members as of the
    ///   entry before it.
    mutating func commits(
        _ commit: UInt64, known: UInt64, by engine: Engine, log: ObservedLog,
        hasQuorum: (UInt64, UInt64, Membership) -> Bool
    ) throws(Violation) {
        let (member, reference) = (engine.memberID, reference)
        if engine.isLeader {
            try raft.counts(
                commit, term: log.term(at: commit) ?? 0, by: member, leaderTerm: engine.term)
        }
        var index = max(known, log.baseIndex)
        while index < commit {
            index += 1
            let term = log.term(at: index) ?? 0
            let new = try raft.commits(index, term: term, by: member, memberTerm: engine.term) {
                hasQuorum(index, term, reference.membership)
            }
            guard let new else { continue }
            reference.apply(new.entry)
            newEntries.append(new.entry)
            try v3.committed(new.entry, reference, now: now)
            if reference.isRepeatedWrite {
                throw Violation("writes take effect once", "entry \(index) repeats an earlier one")
            }
            if let sync = reference.sync {
                guard reference.syncedTime >= sync.time else {
                    throw Violation(
                        "clocks follow the leader's", "entry \(index) leaves the clock behind")
                }
                try expiry.synced(sync, writtenAt: new.writtenAt, term: term)
            }
            try expiry.apply(reference.expiryChanges, now: now)
            if reference.sync?.isStep == false { try expiry.checkNoneIsOverdue() }
        }
    }

    // MARK: States

    /// State machine safety: at the same index all members have the same store.
    func hasState(_ engine: Engine) throws(Violation) {
        let index = engine.appliedIndex
        guard index <= committedCount else {
            throw Violation(
                "commit before apply",
                "\(engine.memberID) has applied entry \(index), which is not committed")
        }
        // Keys of v2 expire in place. A deletion of v3 must not show before its end.
        let isExpiring = engine.state.isWithinEntry && !engine.state.v3.isWithinCommand
        guard
            isExpiring || index < reference.firstCommonIndex
                || engine.state.contentHash == reference.hashes[Int(index)]
        else {
            throw Violation(
                "equal stores", "\(engine.memberID) has another store after entry \(index)")
        }
        guard engine.state.appliedTerm == (raft.committedTerm(at: index) ?? 0) else {
            throw Violation(
                "equal stores", "\(engine.memberID) has entry \(index) with another term")
        }
    }

    /// A snapshot holds the state after a whole entry.
    func saves(nodeCount: Int, at index: UInt64, by member: MemberID) throws(Violation) {
        guard index <= committedCount, nodeCount != reference.nodeCounts[Int(index)] else { return }
        throw Violation("equal stores", "\(member) saves other keys in its snapshot at \(index)")
    }

    /// At the same index all members know the same members.
    func hasMembers(_ engine: Engine) throws(Violation) {
        let index = engine.appliedIndex
        guard let membership = reference.membership(at: index) else { return }
        guard engine.membership.ids == membership.ids,
            engine.membership.removed == membership.removed,
            engine.membership.learners == membership.learners
        else {
            throw Violation(
                "equal members", "\(engine.memberID) has other members after entry \(index)")
        }
    }

    /// A client is told that its command is applied, which made the store's index `storeIndex`.
    mutating func acknowledges(
        _ index: UInt64, _ term: UInt64, storeIndex: UInt64, by member: MemberID
    ) throws(Violation) {
        guard raft.committedTerm(at: index) == term else {
            throw Violation(
                "commit before answer",
                "\(member) answers for entry \(index) of term \(term), which is not committed")
        }
        acknowledgedIndex = max(acknowledgedIndex, index)
        acknowledgedStoreIndex = max(acknowledgedStoreIndex, storeIndex)
    }
}
