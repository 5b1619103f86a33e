import Cluster
package import Raft
package import RaftModel
package import StateMachine

/// The work that a pump leaves to the engine's owner.
///
/// `persist` goes to the log first, so that the disk starts early. The rest can follow in any order
/// and does not wait for `persist`: a message or answer that depends on unwritten state appears
/// only after `persisted` was reported.
package struct Effects {
    package var persist: [Raft.PersistBatch] = []
    /// An image of the state, to be saved as a snapshot on another thread. The owner reports
    /// `Engine.snapshotSaved` or `snapshotFailed`.
    package var snapshot: StateImage?
    /// Followers that need a snapshot.
    package var snapshotsWanted: [Raft.SnapshotWanted] = []
    /// Followers that need entries from the log on disk. The owner answers each with
    /// `Engine.entriesRead` or `entriesUnavailable`.
    package var entriesWanted: [Raft.EntriesWanted] = []
    /// Committed entries are left for the next pump, which the owner has to schedule.
    package var hasEntriesToApply = false
    /// The store is damaged. The data dir has to say so, in case this member restarts.
    package var stateIsVoid = false
    /// This member has restored what its log had lost, so the data dir's note about it can go.
    package var hasRejoined = false
    /// To other members. Any of them may get lost.
    package var messages: [Message] = []
    /// Something waits for the next write. The owner has to call `Engine.releaseHold` and pump
    /// after `HoldSettings.limit`.
    package var isHoldingBack = false
    package var answers: [(Ticket, Outcome)] = []
    package var changes = StateChanges()
    package var garbage: [Garbage] = []
    /// `Engine.membership` has changed.
    package var peersChanged = false
    /// The owner has to ask every other member for its versions, and report them to
    /// `Engine.versionsLearnt`.
    package var wantsVersions = false
    /// The reason to stop serving.
    package var stop: StopReason?

    package init() {}

    /// Removes everything, but keeps the memory for the next pump.
    package mutating func removeAll() {
        persist.removeAll(keepingCapacity: true)
        messages.removeAll(keepingCapacity: true)
        answers.removeAll(keepingCapacity: true)
        changes.removeAll()
        garbage.removeAll()
        snapshot = nil
        snapshotsWanted.removeAll()
        entriesWanted.removeAll()
        hasEntriesToApply = false
        (stateIsVoid, hasRejoined) = (false, false)
        (peersChanged, isHoldingBack) = (false, false)
        wantsVersions = false
        stop = nil
    }
}

/// Why the engine cannot continue.
package enum StopReason: Equatable, Sendable, CustomStringConvertible {
    /// This member was removed from the cluster. It exits with code 0.
    case removedFromCluster
    /// The cluster's version is higher than this program's.
    case clusterVersionTooHigh(String)
    /// A committed entry cannot be decoded. Skipping it would make this member's store differ.
    case unknownCommand(index: UInt64, problem: String)
    /// See `EtcdAdoption`.
    case etcdDataAbandoned(index: UInt64)
    /// The leader's log differs from the entries that this member has applied, up to this index.
    case otherHistory(leader: MemberID, index: UInt64)
    /// A majority runs etcd 3, and takes writes without this member.
    case majorityRunsEtcd3
    /// This member needs its log repaired, which an etcd that leads cannot do.
    case notRepairedByEtcd
    /// This member has freed its keys for a snapshot, and an etcd that leads sends it none.
    case keysNotRestoredByEtcd
    /// The state of an etcd has not made this member equal.
    case keepsDiffering(repairCount: Int)

    package var description: String {
        switch self {
        case .removedFromCluster:
            "the member has been permanently removed from the cluster"
        case .clusterVersionTooHigh(let version):
            "the cluster runs version \(version), which this kvd does not support. Upgrade kvd"
        case .majorityRunsEtcd3:
            "a majority of the members runs etcd 3, and continues without this member. "
                + ClusterVersion.etcd3Refusal
        case .notRepairedByEtcd:
            """
            this member's log is damaged, and its leader is an etcd, which cannot repair it. \
            Remove this member, and add it again with an empty data dir
            """
        case .keysNotRestoredByEtcd:
            """
            this member has freed its keys at its memory limit, and its leader is now an etcd, \
            which sends it no snapshot. The data dir is intact: raise the limit, and restart
            """
        case .keepsDiffering(let count):
            """
            this member still differs from the etcds after \(count) repairs. Remove it, add an \
            etcd in its place, and report member/difference/note
            """
        case .otherHistory(let leader, let index):
            """
            this member has applied entries up to \(index) that leader \(leader) does not have, \
            as when members are restored from different backups. Restore all members from one \
            backup, or remove this member and add it again with an empty data dir
            """
        case .etcdDataAbandoned(let index):
            """
            this member has the v3 data of an etcd 3, but at entry \(index) its cluster continued \
            without it, as a kvd without the v3 API does. Remove this member, and add it again \
            with an empty data dir. `kvd-dump restore --at-index \(index - 1)` makes a new cluster \
            with that data from this dir
            """
        case .unknownCommand(let index, let problem):
            """
            entry \(index) of the log is not a command that this kvd supports (\(problem)). It was \
            written by another version; look at it with kvd-dump wal, and start the server that \
            wrote it
            """
        }
    }
}
