import Cluster
import Logging
import Raft
import RaftModel

/// The conf changes that this member proposes, and the handover before its own removal. `now` is
/// monotonic nanoseconds.
struct ConfChanges {
    private let member: MemberID
    private let repeatInterval: Int64
    private let log: Logger
    private var queue = MemberChangeQueue()
    /// The id of the conf change that removes this member, if it handed leadership over for it.
    private(set) var handedOverFor: UInt64?

    init(_ configuration: EngineConfiguration) {
        (member, log) = (configuration.member, configuration.serverLog)
        repeatInterval = Timeouts(configuration).election
    }

    /// Returns why `--strict-reconfig-check` forbids a change, or nil.
    func quorumError(
        after change: ConfChange, _ membership: Membership, isReachable: (MemberID) -> Bool
    ) -> MemberChangeError? {
        guard membership.keepsQuorum(after: change.kind, change.member) else {
            log.warning(
                "re-configuration failed due to not enough started members: \(membership.standing)")
            return .tooFewStarted
        }
        guard change.kind == .remove, membership[change.member] != nil else { return nil }
        let left = membership.members.filter { $0.id != change.member }
        let missing = left.filter { $0.id != member && !isReachable($0.id) }
        guard left.count - missing.count <= left.count / 2, !left.isEmpty else { return nil }
        log.warning(
            """
            re-configuration failed: \(missing.count) of the \(left.count) members that would be \
            left cannot be reached
            """)
        return .unreachable(missing, of: left.count)
    }

    /// Returns why etcd 3 refuses to add a voter, or nil. In its log the new one counts at once.
    func quorumError(beforeAddingTo membership: Membership, isReachable: (MemberID) -> Bool)
        -> MemberChangeError?
    {
        let voters = membership.members
        let missing = voters.filter { $0.id != member && !isReachable($0.id) }
        guard !missing.isEmpty, voters.count - missing.count <= (voters.count + 1) / 2 else {
            return nil
        }
        log.warning("re-configuration failed: remove the unreachable voters before you add one")
        return .unreachable(missing, of: voters.count + 1)
    }

    /// - Parameter isGuarded: whether `--strict-reconfig-check` applies to it.
    mutating func add(_ change: ConfChange, id: UInt64, isGuarded: Bool = false) {
        assert(id != 0, "0 is the id of the first configuration's changes")
        var change = change
        change.id = id
        queue.add(change, isGuarded: isGuarded)
    }

    /// Returns the change that `propose` would propose now.
    mutating func due(applied: UInt64, now: Int64) -> MemberChangeQueue.Queued? {
        guard queue.due(now: now, applied: applied, repeatInterval: repeatInterval) != nil else {
            return nil
        }
        return queue.first
    }

    /// Proposes the next change, if one is due and there is a leader.
    mutating func propose(to raft: inout Raft, applied: UInt64, now: Int64) {
        guard !queue.isEmpty, raft.leader != .none,
            let entry = queue.due(now: now, applied: applied, repeatInterval: repeatInterval)
        else { return }
        handOver(before: entry, &raft)
        let isGuarded = queue.first?.isGuarded == true
        // If Raft does not accept it, a later pump tries again.
        if (try? isGuarded ? raft.proposeForKnownVoters(entry) : raft.propose([entry])) != nil {
            queue.proposed(now: now)
        }
    }

    /// A leader that is to be removed hands over first, so that writes continue. The next leader
    /// removes it. Like all proposals, the conf change waits during the transfer. If no member
    /// takes over, this leader proposes it.
    mutating func handOver(before entry: Entry, _ raft: inout Raft) {
        guard raft.isLeader, !raft.isTransferring, let change = try? ConfChange.decode(entry.data),
            change.kind == .remove, change.member == member, change.id != handedOverFor
        else { return }
        handedOverFor = change.id
        guard raft.features.leaderTransfer, raft.handOver(log: log) else { return }
        log.info("this member is to be removed, and transfers leadership first")
    }

    /// This leader refused a change, because another one is pending or a member has to rejoin
    /// first.
    mutating func refused(_ entry: Entry, by raft: Raft) {
        guard let id = Self.id(of: entry) else { return }
        let mustRejoin = raft.rejoiningMember(needed: entry) != nil
        queue.refused(id, until: mustRejoin ? .max : raft.lastIndex)
    }

    /// Returns the id of an applied change, or nil if no client can wait for it.
    mutating func applied(_ entry: Entry) -> UInt64? {
        guard let id = Self.id(of: entry) else { return nil }
        queue.settled(id)
        return id
    }

    mutating func removeAll(where isGivenUp: (UInt64) -> Bool) { queue.removeAll(where: isGivenUp) }

    /// The snapshot may contain a change, whose repeat would be refused. Its client times out.
    mutating func snapshotInstalled() { queue.removeThoseInLog() }

    private static func id(of entry: Entry) -> UInt64? {
        guard let change = try? ConfChange.decode(entry.data), change.id != 0 else { return nil }
        return change.id
    }
}
