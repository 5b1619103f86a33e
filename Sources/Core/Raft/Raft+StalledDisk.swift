import RaftModel

/// The behaviour of a member whose disk does not finish a sync, while the owner sets
/// `isDiskStalled`.
///
/// The member accepts no entries, because they would pile up in memory. It does not campaign or
/// grant votes or pre-votes, because it could not persist a vote, and candidates would raise the
/// term in vain. It still sends and answers heartbeats, so a stall on all members causes no
/// election.
extension Raft {
    /// Whether a batch that needs a sync is not reported yet.
    package var isWaitingForDisk: Bool { durability.issuedSync > durability.reported }

    /// Whether this leader's whole log is committed without its own disk. The other members are
    /// then a quorum with working disks, and can elect one of them.
    package var isOutrunByQuorum: Bool {
        role == .leader && commitIndex == log.lastIndex && durability.lastIndex < commitIndex
    }

    /// Ends this member's leadership. The others elect a leader after their election timeout.
    package mutating func stepDown() {
        guard role == .leader else { return }
        becomeFollower(term: term, leader: .none)
    }
}
