package import Raft
package import RaftModel

/// The state of this member's Raft.
package struct RaftStatus: Equatable, Sendable {
    package var id: MemberID
    package var term: UInt64
    package var vote: MemberID
    package var commit: UInt64
    package var leader: MemberID
    package var role: Raft.Role
    /// Empty unless this member is the leader.
    package var progress: [Raft.MemberStatus]
}
