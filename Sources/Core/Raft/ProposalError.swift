public import RaftModel

/// Why a proposal was refused. It is in no member's log.
public enum ProposalError: Error, Equatable, Sendable, CustomStringConvertible {
    case noLeader(term: UInt64)
    /// Leadership is being handed over.
    case transferring(to: MemberID)
    /// The followers or this leader's disk do not keep up.
    case tooMuchUncommitted(bytes: Int, limit: Int)

    public var description: String {
        switch self {
        case .noLeader(let term):
            "no leader at term \(term). Propose again when one is elected"
        case .transferring(let target):
            "leadership is being handed to \(target). Propose again when that is over"
        case .tooMuchUncommitted(let bytes, let limit):
            """
            \(bytes) bytes of the log wait to be committed, of \(limit) allowed. Propose again \
            when some are; if it stays so, check the members' disks and network
            """
        }
    }
}

/// Why leadership was not handed over.
public enum TransferError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Only the leader can choose the next leader. Other members can only ask for themselves.
    case notLeader(leader: MemberID)
    case notAVoter(MemberID)
    case alreadyLeader
    /// Some member is an etcd 2.x.
    case unsupported

    public var description: String {
        switch self {
        case .notLeader(.none):
            "there is no leader to transfer from. Wait until one is elected"
        case .notLeader(let leader):
            "member \(leader) leads, not this one. Send the request there"
        case .notAVoter(let member):
            "\(member) is not a voting member. Choose one from the member list"
        case .alreadyLeader:
            "the member is the leader already. Choose another"
        case .unsupported:
            """
            a member runs etcd 2.x, which has no transfer, or has never connected. Upgrade or \
            start it, or stop the leader
            """
        }
    }
}
