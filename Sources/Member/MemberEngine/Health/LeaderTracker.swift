import Logging
import Raft
import RaftModel

/// This member's knowledge of the leader, beyond Raft's. `now` is monotonic nanoseconds.
struct LeaderTracker {
    private let timeouts: Timeouts
    private(set) var leadership: Leadership
    private var lostAt: Int64?
    /// The leader, while messages to it get lost.
    private var silent = MemberID.none
    /// When this leader asked whether it still leads, because it was paused; nil if it knows.
    private var checkedAt: Int64?
    /// The members that take ordered proposals when they lead.
    private var ordering: Set<MemberID> = []

    init(_ timeouts: Timeouts, now: Int64, wall: Int64) {
        (self.timeouts, leadership) = (timeouts, Leadership(since: now, sinceWall: wall))
    }

    /// Returns whether a leader was lost, so that proposals to it may be, and whether there is a
    /// new one.
    mutating func changed(
        to state: Raft.SoftState, now: Int64, wall: Int64
    ) -> (wasLost: Bool, isNew: Bool) {
        checkedAt = nil
        let isOther = state.leader != leadership.leader
        let wasLost = isOther && leadership.leader != .none
        if wasLost { lostAt = now }
        let role: Leadership.Role =
            switch state.role {
            case .leader: .leader
            case .follower: .follower
            case .candidate, .preCandidate: .candidate
            }
        if role != leadership.role || isOther {
            (leadership.role, leadership.leader) = (role, state.leader)
            (leadership.since, leadership.sinceWall) = (now, wall)
        }
        return (wasLost, isOther && state.leader != .none)
    }

    /// Whether a leader was lost while a request waited that times out now.
    func wasLostRecently(now: Int64) -> Bool { lostAt.map { now - $0 < timeouts.request } ?? false }

    // MARK: Proposals

    mutating func lostContact(with leader: MemberID) { silent = leader }

    mutating func regainedContact() { silent = .none }

    /// Commands wait while this is false, because one that was sent cannot always be sent again.
    func isReachable(_ leader: MemberID) -> Bool { leader != .none && leader != silent }

    func ordersProposals(_ leader: MemberID) -> Bool { ordering.contains(leader) }

    mutating func setOrdersProposals(_ member: MemberID, _ isOrdering: Bool) {
        if isOrdering { ordering.insert(member) } else { ordering.remove(member) }
    }

    // MARK: After a pause

    /// Whether other members may have elected another leader while this one was paused.
    ///
    /// Entries that it appended would be lost then, and their clients would time out. So it
    /// proposes nothing until a quorum has answered. Without a quorum it steps down in time.
    func mayBeDeposed(now: Int64) -> Bool {
        checkedAt.map { now - $0 < timeouts.election } ?? false
    }

    /// Starts a round of heartbeats, whose answers also bring a new term.
    mutating func checkLeadership(_ raft: inout Raft, now: Int64) {
        guard raft.isLeader, raft.readIndex(context: TimeQuestion.context(askedAt: now)) == .asked
        else { return }
        checkedAt = now
    }

    /// A quorum has answered the round of `context`.
    mutating func confirmed(_ context: UInt64) {
        if checkedAt.map(TimeQuestion.context) == context { checkedAt = nil }
    }
}

extension Raft {
    /// Hands leadership to the member that has most of the log. Returns whether a transfer began.
    mutating func handOver(log: Logger) -> Bool {
        guard isLeader, let successor else { return false }
        do throws(TransferError) {
            try transferLeadership(to: successor)
            return true
        } catch {
            log.warning("leadership transfer failed: \(error)")
            return false
        }
    }
}
