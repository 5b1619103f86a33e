package import Cluster
package import RaftModel

/// The result of one committed entry. Rare results are indirect, so that the usual one is small.
package enum Applied {
    /// The first entry of a new leader.
    case nothing
    case command(Outcome)
    /// The entry has used up `MemberState.removalBudget`, and has to be applied again.
    case unfinished
    /// The entry exceeds `MemberState.allowance`. It is not begun, and has to be applied again.
    indirect case lacksMemory(Surplus)
    /// The change for Raft, or nil if it was refused.
    indirect case confChange(ConfChange?, Result<Membership.Effect, MembershipError>)
    /// The entry is of neither API. The member must stop, because its state would differ from
    /// that of other members.
    indirect case unknown(problem: String)
    /// The entry is not applied, because this member differs from its cluster.
    case conflict(EtcdDataConflict)

    package struct Outcome {
        /// The request id, which leads to the waiting client.
        package var id: UInt64
        /// nil for a read that went through the log, and for a SYNC.
        package var result: CommandResult?
        package var note: ClusterNote?
    }

    /// A change or a report about the cluster.
    package indirect enum ClusterNote {
        case versionSet(SemanticVersion, old: SemanticVersion?)
        /// This program does not support the cluster's version.
        case versionTooHigh(String, fault: String)
        case versionUnreadable(String)
        case attributesUnreadable(MemberID)
        case hashReported(HashReport)
        /// See `EtcdAdoption`.
        case etcdDataAdopted
        /// The lease with this id was granted or revoked.
        case leaseChanged(Int64)
        /// The leader's time when it proposed the command.
        case synced(Int64)
        case learner(MemberID, Result<Membership.Effect, MembershipError>)
    }
}
