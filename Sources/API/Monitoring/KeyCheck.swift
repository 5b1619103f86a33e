package import RaftModel

/// The result of comparing the members' hashes of their v3 keys at one revision.
package struct KeyCheck: Equatable, Sendable {
    package enum Verdict: String, Sendable {
        /// No other member's hash could be compared.
        case pending
        case equal
        /// Hashes differ, and none is that of a majority.
        case unclear
        /// A majority has another hash than this member.
        case differs
    }

    package private(set) var verdict = Verdict.pending
    package private(set) var revision: Int64 = 0
    /// The members with another hash than this one.
    package private(set) var differing: [MemberID] = []
    /// Whether a majority of the voters has this member's hash.
    package private(set) var hasMajority = false

    package init() {}

    /// - Parameter hashes: of `member`, and of the others that have the same compact revision.
    package init(
        _ hashes: [MemberID: UInt32], of member: MemberID, voters: [MemberID], at revision: Int64
    ) {
        guard let own = hashes[member], hashes.count > 1 || voters == [member] else { return }
        let agreed = hashes.values.first { hash in
            voters.count { hashes[$0] == hash } > voters.count / 2
        }
        differing = hashes.filter { $0.value != own }.keys.sorted()
        (self.revision, hasMajority) = (revision, agreed == own)
        verdict = hasMajority || differing.isEmpty ? .equal : agreed == nil ? .unclear : .differs
    }

    package var problems: [Problem] {
        differing.map {
            Problem(
                "keys-differ \($0)", "member \($0) has other keys at revision \(revision)",
                help: "compare etcdctl endpoint hashkv on all members. Remove the one that "
                    + "differs, and add it again with an empty data dir")
        }
    }
}
