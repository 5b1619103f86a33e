import Models
import RaftModel

@testable import Raft

/// Applies `RaftInvariants` to the members of a `RandomCluster`, and compares their states.
struct Judge {
    private(set) var invariants = RaftInvariants()
    /// The state after each applied index.
    private var states: [UInt64] = [0]

    var committedCount: UInt64 { invariants.committedCount }

    init(_ first: [Entry]) { invariants.begins(with: first) }

    mutating func writes(_ batch: Raft.PersistBatch, by raft: Raft) throws(Violation) {
        guard let first = batch.entries.first else { return }
        let isAfterSnapshot = batch.snapshot?.metadata.index == first.index - 1
        let previousTerm =
            isAfterSnapshot ? batch.snapshot?.metadata.term : raft.term(at: first.index - 1)
        try invariants.writes(batch.entries, previousTerm: previousTerm ?? 0, by: raft.id)
    }

    mutating func sends(_ message: Message, disk: TestDisk) throws(Violation) {
        try invariants.sends(message, durable: disk.hardState, lastIndex: disk.lastIndex)
    }

    mutating func leads(_ raft: Raft) throws(Violation) {
        try invariants.leads(
            raft.id, term: raft.term, baseIndex: raft.firstIndex - 1, termAt: raft.term(at:))
    }

    /// The member's commit index has moved from `known`.
    ///
    /// `disks` are those of members 1, 2, …, and `lost` has their contents before they lost
    /// entries.
    mutating func commits(
        _ raft: Raft, known: UInt64, disks: [TestDisk], lost: [TestDisk?]
    ) throws(Violation) {
        let commit = raft.commitIndex
        if raft.isLeader {
            try invariants.counts(
                commit, term: raft.term(at: commit) ?? 0, by: raft.id, leaderTerm: raft.term)
        }
        let voters = raft.confState.members
        for index in max(known + 1, raft.firstIndex)..<commit + 1 {
            let term = raft.term(at: index) ?? 0
            _ = try invariants.commits(index, term: term, by: raft.id, memberTerm: raft.term) {
                let holders = voters.count { voter in
                    let position = Int(voter.rawValue) - 1
                    return disks[position].holds(index, term)
                        || lost[position]?.holds(index, term) ?? false
                }
                return holders > voters.count / 2
            }
        }
    }

    /// State machine safety: all members go through the same states.
    mutating func isInState(
        _ state: UInt64, after index: UInt64, member: MemberID
    ) throws(Violation) {
        guard index <= committedCount, index <= states.count else {
            throw Violation("commit before apply", "\(member) applies entry \(index) too early")
        }
        if index == states.count { states.append(state) }
        guard states[Int(index)] == state else {
            throw Violation("equal states", "\(member) is in another state after \(index)")
        }
    }

    /// Returns the state after an entry, as a chain of digests.
    static func state(after entry: Entry, from state: UInt64) -> UInt64 {
        var digest = (state ^ entry.index) &* 0x9e37_79b9_7f4a_7c15 ^ entry.term
        digest = digest &* 31 &+ UInt64(entry.kind.rawValue)
        for byte in entry.data { digest = (digest ^ UInt64(byte)) &* 0x100_0000_01b3 }
        return digest ^ (digest >> 29)
    }
}
