import Cluster
import Logging
import Raft
import RaftModel
import StateMachine
import V3Model

/// Raises the alarm NOSPACE at `--quota-backend-bytes`, and ends it when a compaction has made
/// room. `now` is monotonic nanoseconds.
///
/// The alarm goes into the log ahead of the write that would exceed the quota. So the store
/// refuses that write on every member, and its client finds the alarm.
///
/// An etcd knows nothing of kvd's memory limit, and its clients would go on writing. So in a shared
/// log a voter also raises the alarm while its memory is full. A learner must not stop the cluster.
struct SpaceQuota {
    enum Verdict {
        case admit
        /// Propose this command first.
        case raise(V3Command)
        /// The store would refuse the write, which need not fill the log.
        case refuse
    }

    /// An alarm ends at this share of the quota, so that the next write does not raise it again.
    private static let endPercent = 90

    private let member: MemberID
    private let quota: Int
    private let timeouts: Timeouts
    private let log: Logger
    /// The compact revision before the current alarms; nil if they are older than this start,
    /// which may have a higher quota.
    private var compactedBefore: Int64?
    /// Until then an alarm that this member has raised may be on its way.
    private var raisingUntil = Int64.min
    private var endingUntil = Int64.min

    init(_ configuration: EngineConfiguration) {
        (member, log) = (configuration.member, configuration.serverLog)
        (quota, timeouts) = (configuration.v3.quotaBytes ?? .max, Timeouts(configuration))
    }

    mutating func judge(_ proposal: Proposal, _ state: MemberState, now: Int64) -> Verdict {
        guard let added = state.v3AddedBytes(by: proposal), added > quota - state.v3BytesCount
        else {
            return .admit
        }
        let space = state.v3Space
        guard space.fullMembers.isEmpty else { return .refuse }
        if now >= raisingUntil {
            log.warning(
                """
                alarm NOSPACE: keys and history take \(state.v3BytesCount) bytes, and \(added) \
                more exceed --quota-backend-bytes=\(quota). Delete keys and compact, or raise the \
                quota
                """)
        }
        (compactedBefore, raisingUntil) = (space.compactRevision, now + timeouts.request)
        return .raise(Self.command(.activate, member.rawValue))
    }

    /// Returns the commands that raise an alarm for memory, or end alarms. A member ends its own,
    /// and the leader those of all.
    mutating func tick(
        _ state: MemberState, _ raft: Raft, standing: Standing, isMemoryFull: Bool, now: Int64
    ) -> [V3Command] {
        let space = state.v3Space
        let lacksMemory =
            isMemoryFull && state.logMode.admitsEtcds && state.membership[member] != nil
        let isCurrent =
            raft.leader != .none && state.appliedTerm == raft.term && standing == .caughtUp
        guard !space.fullMembers.isEmpty else {
            // After a start, the end of the log can still hold an older alarm.
            let hasAll = isCurrent || state.appliedIndex >= raft.lastIndex
            if hasAll, now >= raisingUntil { compactedBefore = space.compactRevision }
            return lacksMemory && raft.leader != .none ? raiseForMemory(now: now) : []
        }
        raisingUntil = .min
        // An etcd's file stays full until it is defragmented.
        let endsAll = raft.isLeader && !state.logMode.admitsEtcds
        let ended = space.fullMembers.filter { endsAll || $0 == member.rawValue }
        // A member that replays its log sees alarms that have long ended.
        guard isCurrent, !lacksMemory else { return [] }
        guard !ended.isEmpty, now >= endingUntil, space.compactRevision != compactedBefore,
            state.v3BytesCount <= quota / 100 * Self.endPercent
        else { return [] }
        endingUntil = now + timeouts.election
        log.notice("alarm NOSPACE cleared: keys and history take \(state.v3BytesCount) bytes")
        return ended.map { Self.command(.deactivate, $0) }
    }

    private mutating func raiseForMemory(now: Int64) -> [V3Command] {
        guard now >= raisingUntil else { return [] }
        log.warning(
            """
            alarm NOSPACE: this member is at its memory limit, which the etcds do not know. Delete \
            keys and compact, or raise the limit
            """)
        // This alarm may end without a compaction.
        (compactedBefore, raisingUntil) = (nil, now + timeouts.request)
        return [Self.command(.activate, member.rawValue)]
    }

    private static func command(_ action: AlarmRequest.Action, _ member: UInt64) -> V3Command {
        .alarm(AlarmRequest(action: action, memberID: member, alarm: .noSpace))
    }
}
