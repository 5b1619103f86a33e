package import Cluster
package import StateMachine
package import RaftModel

/// The entry of an applied command, for the headers `X-Raft-Index` and `X-Raft-Term`.
package struct AppliedAt: Equatable, Sendable {
    package var raftIndex: UInt64
    package var raftTerm: UInt64

    package init(raftIndex: UInt64, raftTerm: UInt64) {
        self.raftIndex = raftIndex
        self.raftTerm = raftTerm
    }
}

/// Why a request ended without an answer from the store.
///
/// After a time-out and `.stopped` the command can still be applied later. A client that must not
/// apply it twice has to read before it writes again.
package enum Refusal: Error, Equatable, Sendable, CustomStringConvertible {
    case timedOut
    /// The leader was lost while the request waited.
    case timedOutLeaderLost
    /// This member's disk stalled while the request waited.
    case timedOutDiskStalled
    /// The server is stopping.
    case stopped
    /// Too many requests are waiting already. Nothing was written.
    case tooManyRequests(limit: Int)
    /// Too many bytes of writes are waiting already. Nothing was written.
    case tooManyBytes(limit: Int)
    /// The member was removed from its cluster.
    case removed
    /// This member's disk is full. Nothing was written.
    case diskFull
    /// This member's disk does not finish a sync. Nothing was written.
    case diskStalled
    /// That member is at its memory limit. Nothing was written.
    case memoryFull(MemberID)
    /// The deletion needs more memory than this member has. Nothing was written.
    case deletionTooLarge(keysMax: Int)
    /// This member has no keys until a leader's snapshot is loaded. Nothing was written.
    case loadingSnapshot
    /// The v3 key space is at its quota. Nothing was written.
    case quotaExceeded
    /// The client has left while its write was in no log. Nothing was written.
    case abandoned
    /// This member's store is damaged and is being replaced.
    case stateIsVoid
    /// Most members have another history than this one. Nothing was written.
    case otherHistory
    /// A recovered or forced cluster has replaced this member's. Nothing was written.
    case fenced
    /// Another cluster with a quorum lists this member's address. Nothing was written.
    case contested
    /// See `Engine.mayLackWrites`.
    case mayLackWrites
    /// A read requested a later index than this member reached in time.
    case behind(wanted: UInt64, at: UInt64)
    /// v3 cannot be switched on, because that member is an etcd or a kvd before 0.3.
    case memberLacksV3(String)
    /// v3 cannot be switched on, because that member has not announced its features.
    case memberUnheard(String)
    /// A name is not UTF-8, and that member would apply the command differently.
    case memberLacksByteNames(MemberID)
    /// The log is shared with etcds that may not take a v2 entry. Nothing was written.
    case v2BesideEtcd
    /// The shared log cannot be adopted, because that member is not known to be a kvd.
    case memberIsNoKvd(MemberID)

    /// The `cause` of the error 300 that clients see, with etcd's texts where it has one.
    package var description: String {
        switch self {
        case .timedOut: "etcdserver: request timed out"
        case .timedOutLeaderLost:
            "etcdserver: request timed out, possibly due to previous leader failure"
        case .timedOutDiskStalled:
            "etcdserver: request timed out, because this member's disk is stalled"
        case .diskStalled:
            "etcdserver: this member's disk is stalled, so its keys may be old; ask another member"
        case .stopped: "etcdserver: server stopped"
        case .tooManyRequests(let limit):
            "etcdserver: too many requests (\(limit) are waiting already); retry with backoff"
        case .tooManyBytes(let limit):
            """
            etcdserver: too many requests (\(limit) bytes of writes are waiting already); retry \
            with backoff
            """
        case .removed: "etcdserver: member was removed from the cluster"
        case .diskFull:
            "etcdserver: no space left on this member's disk; free some, or write to another member"
        case .memoryFull(let member):
            "etcdserver: member \(member) is at its memory limit; delete keys, or raise the limit"
        case .deletionTooLarge(let keysMax):
            """
            etcdserver: a deletion takes memory until the next compaction, and this member has \
            enough for \(keysMax) keys; delete in parts and compact after each, or raise the limit
            """
        case .loadingSnapshot:
            "etcdserver: this member is loading its leader's snapshot; ask another member"
        case .quotaExceeded: "etcdserver: mvcc: database space exceeded"
        case .abandoned:
            """
            etcdserver: the write had to wait, and was dropped because the client had closed its \
            side of the connection; keep it open until the answer
            """
        case .stateIsVoid:
            """
            etcdserver: this member's store is damaged and being fetched from the leader; \
            ask another member
            """
        case .otherHistory:
            """
            etcdserver: this member's data dir belongs to a different history than the \
            others', as after a restore; ask another member, and see kvctl status
            """
        case .fenced:
            """
            etcdserver: this member is fenced, because a recovered or forced cluster has replaced \
            its own; ask a member of that cluster, and see kvctl status
            """
        case .contested:
            """
            etcdserver: this member refuses writes, because another cluster with a quorum lists \
            its peer URL, as after a restore; stop one of the two, and see kvctl status
            """
        case .mayLackWrites:
            """
            etcdserver: request timed out: this member has no leader, and cannot tell whether its \
            last writes were committed; start the other members, or see --force-new-cluster
            """
        case .behind(let wanted, let index):
            """
            etcdserver: request timed out: minIndex=\(wanted), and this member is at \(index); \
            ask another member, or use quorum=true
            """
        case .memberLacksV3(let member):
            """
            etcdserver: member \(member) is too old for the v3 API; upgrade it to this kvd, or \
            remove it
            """
        case .memberUnheard(let member):
            """
            etcdserver: the first v3 write needs all members, and member \(member) does not \
            answer; start it, or remove it
            """
        case .v2BesideEtcd:
            """
            etcdserver: this cluster shares its log with etcd 3, so v2 writes need etcd 3.5 and \
            --enable-v2; or replace all etcds, and run kvctl cluster adopt
            """
        case .memberIsNoKvd(let member):
            "etcdserver: member \(member) is an etcd or never connected; replace or remove it first"
        case .memberLacksByteNames(let member):
            """
            a name is not UTF-8, and member \(member) has not announced that it accepts such \
            names. Start or upgrade that member
            """
        }
    }
}

/// Why a member was not added, updated or removed.
package enum MemberChangeError: Error, Equatable, Sendable {
    /// The cluster's members do not allow the change.
    case membership(MembershipError)
    /// The change was not applied, as far as this member knows.
    case refused(Refusal)
    /// `--strict-reconfig-check`: after the change, too few started members would be left for a
    /// quorum.
    case tooFewStarted
    /// `--strict-reconfig-check`: too many of the members that would be left cannot be reached.
    case unreachable([Member], of: Int)
}

/// The result of a request that had to wait. Rare ones are indirect, so that the others are small.
package enum Outcome {
    /// The command was applied. The store has carried it out or refused it.
    case applied(CommandResult, AppliedAt)
    /// The command was not applied, as far as this member knows.
    indirect case refused(Refusal)
    /// The result of a conf change.
    indirect case memberChange(ConfChange.Kind, Result<Membership.Effect, MemberChangeError>)
    /// The client can now read the store.
    case readable
    /// The answer to a `LeaderQuestion`.
    case answered(Int64)
}
