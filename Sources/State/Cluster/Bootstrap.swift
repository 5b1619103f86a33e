package import RaftModel

/// The first entries of a new cluster's log.
///
/// Every initial member writes the same entries, so their logs agree before there is a leader.
/// Source: `reference/disk-format.md` §4.2.
package enum Bootstrap {
    /// The term of the entries and of the hard state.
    package static let term: UInt64 = 1

    /// Returns one conf change per member, ordered by id: entries 1 ... n.
    package static func entries(_ members: [Member]) -> [Entry] {
        precondition(!members.isEmpty, "a cluster begins with at least one member")
        precondition(Set(members.map(\.id)).count == members.count, "ids of members are unique")
        let sorted = members.sorted { $0.id < $1.id }
        return sorted.enumerated().map { offset, member in
            let change = ConfChange(
                id: 0, kind: .add, member: member.id, context: MemberJSON.context(member))
            return Entry(
                kind: .confChange, term: term, index: UInt64(offset) + 1, data: change.encoded())
        }
    }

    /// Returns the hard state to write with these entries: all committed, no vote.
    package static func hardState(_ members: [Member]) -> HardState {
        HardState(term: term, vote: .none, commit: UInt64(members.count))
    }
}
