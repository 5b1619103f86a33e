package import RaftModel

/// Paths of the cluster's metadata in the store. Source: `reference/disk-format.md` §4.3.
package enum StorePath {
    /// The namespace of cluster metadata. Read-only for clients, like `/` and `keys`.
    package static let cluster = "/0"
    /// The namespace of clients' keys: client key `/a` is store path `/1/a`.
    package static let keys = "/1"
    package static let members = "/0/members"
    package static let removedMembers = "/0/removed_members"
    package static let version = "/0/version"
    /// Exists if v3 auth closes the v2 keys although they were used.
    package static let v2Closed = "/0/kvd/v2-closed"

    /// States of learners, see `Learner`.
    package static let learners = "/0/kvd/newcomers"

    package static func learner(_ id: MemberID) -> String { "\(learners)/\(id)" }
    /// Returns the id of the learner whose key is `path`, or nil for any other path.
    package static func learner(at path: some StringProtocol) -> MemberID? {
        guard path.hasPrefix(learners + "/") else { return nil }
        return MemberID(hex: path.dropFirst(learners.count + 1))
    }

    package static func member(_ id: MemberID) -> String { "\(members)/\(id)" }
    /// The key of a member's peer URLs, created when the member is added.
    package static func raftAttributes(_ id: MemberID) -> String { "\(member(id))/raftAttributes" }
    /// The key of a member's name and client URLs, written by the member itself.
    package static func attributes(_ id: MemberID) -> String { "\(member(id))/attributes" }
    package static func removedMember(_ id: MemberID) -> String { "\(removedMembers)/\(id)" }

    /// Returns the id of the member whose attributes are at `path`, or nil for any other path.
    package static func memberPublished(at path: some StringProtocol) -> MemberID? {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 5, parts[0].isEmpty, parts[1] == "0", parts[2] == "members",
            parts[4] == "attributes"
        else { return nil }
        return MemberID(hex: parts[3])
    }
}
