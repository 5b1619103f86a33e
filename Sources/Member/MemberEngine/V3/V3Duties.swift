import Cluster
import Logging
import Raft
import RaftModel
import StateMachine
import V3Model

/// The work that a member does by itself for the v3 key space: its start, questions to the
/// leader, the time of leases, automatic compaction and the quota. `now` is monotonic nanoseconds.
///
///     client ─▶ AskedQuestions ─ a batch for each turn ─▶ LeaseLeader, here or on the leader
///
/// Nothing is sent or proposed before v3 is on.
package struct V3Duties {
    /// The keepalives that this member has answered as a leader.
    package private(set) var renewedCount: UInt64 = 0
    /// The revocations that this member has proposed for leases that ran out.
    package private(set) var expiredCount: UInt64 = 0

    private let configuration: EngineConfiguration
    private var asked: AskedQuestions
    private var leader: LeaseLeader?
    private var compaction: AutoCompaction?
    private var quota: SpaceQuota
    private var support = V3Support()

    init(_ configuration: EngineConfiguration, now: Int64, wall: Int64) {
        self.configuration = configuration
        asked = AskedQuestions(configuration, wall: wall)
        compaction = configuration.v3.retention.map { AutoCompaction($0, now: now) }
        quota = SpaceQuota(configuration)
    }

    var questionsCount: Int { asked.count }

    /// Unordered, and empty unless this member leads.
    package var leaseDeadlines: [LeaseDeadlines.Deadline] { leader?.keeper?.deadlines.all ?? [] }

    // MARK: The start of v3

    mutating func setIsSupported(_ isSupported: Bool, byteNames: Bool, by member: MemberID) {
        support.set(isSupported, byteNames: byteNames, by: member)
    }

    /// Returns why another member could not apply a proposal, or nil.
    func refusal(of proposal: Proposal, _ state: MemberState) -> Refusal? {
        if proposal.hasByteNames {
            return support.refusalOfByteNames(state.membership, own: configuration.member)
        }
        return proposal.switchesV3On ? support.refusal(state.membership, configuration) : nil
    }

    // MARK: Input

    /// Returns why the question is refused, or nil.
    mutating func ask(_ question: LeaderQuestion, ticket: Ticket, now: Int64) -> Refusal? {
        asked.add(question, ticket: ticket, now: now)
    }

    /// Removes and returns the questions whose deadline is not after `time`.
    mutating func removeQuestions(dueBy time: Int64) -> [Ticket] { asked.remove(dueBy: time) }

    /// Takes a message that carries a `QuestionBatch` or its answers.
    mutating func receive(_ message: Message, _ raft: Raft, into effects: inout Effects) {
        if message.kind == .readIndexResponse {
            guard let answers = QuestionBatch.answers(in: message) else { return }
            return asked.answered(message.index, with: answers, into: &effects.answers)
        }
        followRole(raft)
        if let batch = QuestionBatch(message) { leader?.add(batch) }
    }

    mutating func confirm(_ context: UInt64, index: UInt64) {
        leader?.confirm(context, index: index)
    }

    /// A lease was granted or revoked.
    mutating func leaseChanged(_ id: Int64, _ raft: Raft, _ state: MemberState, now: Int64) {
        followRole(raft)
        leader?.advance(state, now: now)
        leader?.changed(id, state)
    }

    mutating func judge(_ proposal: Proposal, _ state: MemberState, now: Int64)
        -> SpaceQuota.Verdict
    {
        quota.judge(proposal, state, now: now)
    }

    /// A damaged state may have wrong leases.
    private mutating func followRole(_ raft: Raft) {
        let term = raft.isLeader && !raft.needsStateTransfer ? raft.term : nil
        if leader?.term != term { leader = term.map { LeaseLeader(configuration, term: $0) } }
    }

    // MARK: Work

    /// Returns commands that can be proposed under any leader.
    mutating func tick(
        _ raft: inout Raft, _ state: MemberState, standing: Standing, isMemoryFull: Bool,
        now: Int64, into effects: inout Effects
    ) -> [V3Command] {
        guard !raft.needsStateTransfer, state.logMode != .imported else { return [] }
        let commands = quota.tick(
            state, raft, standing: standing, isMemoryFull: isMemoryFull, now: now)
        guard state.usesV3 else { return commands }
        followRole(raft)
        send(repeatsOverdue: true, raft, now: now, into: &effects)
        leader?.advance(state, now: now)
        leader?.tick(&raft, state)
        let space = state.v3Space
        guard
            let revision = compaction?.tick(
                revision: space.revision, compacted: space.compactRevision,
                isLeading: raft.isLeader, now: now)
        else { return commands }
        configuration.serverLog.info("starting auto compaction at revision \(revision)")
        return commands + [.compaction(CompactionRequest(revision: revision))]
    }

    /// Called before Raft's output is taken, and after entries were applied.
    mutating func serve(
        _ raft: inout Raft, _ state: MemberState, now: Int64, into effects: inout Effects
    ) {
        guard state.usesV3, state.logMode != .imported else { return }
        followRole(raft)
        send(repeatsOverdue: false, raft, now: now, into: &effects)
        leader?.advance(state, now: now)
        let answered = leader?.serve(&raft, state, now: now, revokedCount: &expiredCount)
        for (batch, answers) in answered ?? [] {
            for case (.renewLease, 0...) in zip(batch.questions, answers) { renewedCount += 1 }
            if batch.asker == raft.id {
                asked.answered(batch.number, with: answers, into: &effects.answers)
            } else {
                effects.messages.append(batch.response(answers, from: raft.id, term: raft.term))
            }
        }
    }

    private mutating func send(
        repeatsOverdue: Bool, _ raft: Raft, now: Int64, into effects: inout Effects
    ) {
        guard asked.count > 0, raft.leader != .none else { return }
        for batch in asked.takeDue(term: raft.term, repeatsOverdue: repeatsOverdue, now: now) {
            if raft.isLeader {
                leader?.add(batch)
            } else {
                effects.messages.append(batch.message(to: raft.leader, term: raft.term))
            }
        }
    }
}
