/// A member's list of members, and the entries after which it had that list. kvds exchange it when
/// no etcd is left to compare with.
package struct MembersDigest: Sendable {
    let indices: ClosedRange<UInt64>
    let members: String

    func contradicts(_ other: MembersDigest) -> Bool {
        members != other.members && indices.overlaps(other.indices)
    }

    /// `FIRST.LAST.MEMBERS`
    package var text: String { "\(indices.lowerBound).\(indices.upperBound).\(members)" }
}

extension MembersDigest {
    package init?(text: String) {
        let parts = text.split(separator: ".", maxSplits: 2)
        guard parts.count == 3, let first = UInt64(parts[0]), let last = UInt64(parts[1]),
            first <= last
        else { return nil }
        self.init(indices: first...last, members: String(parts[2]))
    }
}

extension MemberState {
    package func digestMembers() -> MembersDigest? {
        // No entry may have been applied since the start.
        recordFacts()
        return ledger.membersDigest
    }
}
