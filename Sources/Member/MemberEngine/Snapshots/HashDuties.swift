import Cluster
import Logging
import Raft
import RaftModel
import StateMachine

/// Decides when a member reports the hash of its state. `ContentHashes` compares the reports.
struct HashDuties {
    private let configuration: EngineConfiguration
    private let patience: Int64
    private var hashes = ContentHashes()
    /// This member's inquiry and when to repeat it, until any inquiry is applied.
    private var inquiry: (report: HashReport, dueAt: Int64)?

    init(_ configuration: EngineConfiguration) {
        (self.configuration, patience) = (configuration, 2 * Timeouts(configuration).election)
    }

    /// Returns the report that is due after the entry at `index`, if any.
    mutating func applied(index: UInt64, _ state: MemberState) -> HashReport? {
        let every = configuration.verifyEntryCount
        return every > 0 && index % every == 0 ? record(state, yieldingAt: nil) : nil
    }

    /// Returns the report for the start of a member.
    mutating func memberStarted(isFirst: Bool, _ state: MemberState, term: UInt64, now: Int64)
        -> HashReport?
    {
        if state.appliedTerm == term { inquiry = nil }
        let report = record(state, yieldingAt: isFirst ? now + patience : nil)
        // A member that replays the starts of earlier terms has nothing to add to them.
        return state.appliedTerm == term ? report : nil
    }

    private mutating func record(_ state: MemberState, yieldingAt: Int64?) -> HashReport? {
        // An imported v3 state can be ahead of the applied index.
        guard state.logMode == .own, configuration.verifyEntryCount > 0,
            state.membership.members.count > 1
        else { return nil }
        let (index, hash) = (state.appliedIndex, state.contentHash)
        hashes.record(own: hash, at: index, yieldingAt: yieldingAt)
        return HashReport(member: configuration.member, index: index, hash: hash)
    }

    /// Returns the leader's hash as this member's, if no majority has agreed in time.
    mutating func yield(to leader: MemberID, now: Int64) -> HashReport? {
        guard let (index, hash) = hashes.yield(to: leader, now: now, next: now + patience) else {
            return nil
        }
        configuration.serverLog.error(
            "no majority agrees on the store after entry \(index): using the leader's")
        return HashReport(member: configuration.member, index: index, hash: hash)
    }

    /// A change of leader drops a proposal, and an idle cluster would begin no further round.
    mutating func proposed(_ report: HashReport, now: Int64) {
        guard !report.isInquiry else { return inquiry = (report, now + patience) }
        hashes.expectOwnReport(at: report.index, by: now + patience)
    }

    /// Returns an inquiry or a report that has not reached the log in time.
    mutating func lost(now: Int64) -> HashReport? {
        if let due = inquiry?.dueAt, due <= now { return inquiry.take()?.report }
        let member = configuration.member
        return hashes.lostReport(of: member, now: now, next: now + patience)
            .map { HashReport(member: member, index: $0, hash: $1) }
    }

    /// etcd 2.3 takes a report for a SYNC, and has no hash. So only a majority of kvds compares.
    func mayPropose(_ state: MemberState, _ raft: Raft) -> Bool {
        let voters = state.membership.ids
        return configuration.verifyEntryCount > 0 && voters.count > 1 && !state.logMode.admitsEtcds
            && voters.count { $0 == raft.id || raft.isKvd($0) } > voters.count / 2
    }

    /// Takes an applied report. Returns whether this member differs from a majority.
    mutating func isOutvoted(after report: HashReport, _ state: MemberState) -> Bool {
        let verdict = hashes.report(
            report.hash, at: report.index, by: report.member, voters: state.membership.ids)
        ClusterEventLog(configuration).write(verdict)
        return if case .differs = verdict { true } else { false }
    }

    mutating func stateReplaced() { hashes.removeAll() }
}
