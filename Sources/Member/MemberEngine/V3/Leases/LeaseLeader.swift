import Raft
import RaftModel
import StateMachine
import V3Model

/// The leader of one term, as it answers questions and lets leases expire.
///
/// No lease ends before its TTL has passed since the last keepalive that was answered:
///
/// - A keepalive is answered after a quorum has confirmed this leader. So a later leader starts
///   after the keepalive was sent, and counts the whole TTL from then.
/// - Expiry waits in the same rounds, behind all keepalives that had arrived when it was due.
/// - A revocation goes into this leader's own log or nowhere. The next leader has applied it before
///   its first answer, or has replaced it for good.
/// - No answer leaves while a revocation or a checkpoint is not applied. A keepalive waits until
///   the checkpoint of its lease is cleared.
/// - A lease whose id has a grant in the rest of the log is left alone, as it may be another one.
struct LeaseLeader {
    let term: UInt64
    private let configuration: EngineConfiguration
    private var rounds: QuestionRounds
    /// nil until this leader has applied an entry of its term.
    private(set) var keeper: LeaseKeeper?
    /// The index of the last revocation or checkpoint.
    private var proposedThrough: UInt64 = 0
    /// Whether the oldest round has proposed to clear its checkpoints.
    private var hasCleared = false

    init(_ configuration: EngineConfiguration, term: UInt64) {
        (self.configuration, self.term) = (configuration, term)
        rounds = QuestionRounds(Timeouts(configuration), term: term)
    }

    mutating func add(_ batch: QuestionBatch) { rounds.add(batch) }

    mutating func confirm(_ context: UInt64, index: UInt64) {
        rounds.confirm(context, index: index)
    }

    /// Must precede `changed`, `tick` and `serve`.
    mutating func advance(_ state: MemberState, now: Int64) {
        if keeper == nil, state.appliedTerm == term {
            keeper = LeaseKeeper(configuration, state, now: now)
        }
        keeper?.advance(now: now, isLogHeldUp: state.isWithinV3Command)
    }

    /// A lease was granted or revoked.
    mutating func changed(_ id: Int64, _ state: MemberState) { keeper?.restart(id, state) }

    mutating func tick(_ raft: inout Raft, _ state: MemberState) {
        keeper?.inherit(state)
        if let time = keeper?.time, !state.refusesRevocations { continueExpiry(by: time) }
        // A new checkpoint must not undo the clearing that a keepalive waits for.
        guard !hasCleared, let due = keeper?.takeCheckpoints(state), !due.isEmpty else { return }
        let granted = ClusterCommand.leasesGrantedAgain(in: raft.unappliedEntries)
        _ = propose(checkpoints: due.filter { !granted.contains($0.id) }, to: &raft)
    }

    private mutating func continueExpiry(by time: Int64) {
        guard !rounds.hasExpiry, keeper?.hasExpired(by: time) == true else { return }
        rounds.addExpiry(at: time)
    }

    /// Carries out the rounds that are ready, and returns their answers.
    ///
    /// - Parameter revokedCount: grows by the revocations that are proposed.
    mutating func serve(
        _ raft: inout Raft, _ state: MemberState, now: Int64, revokedCount: inout UInt64
    ) -> [(batch: QuestionBatch, answers: [Int64])] {
        var answered: [(batch: QuestionBatch, answers: [Int64])] = []
        while keeper != nil, proposedThrough <= state.appliedIndex,
            let round = rounds.first(applied: state.appliedIndex),
            !waitsForCheckpoints(round, &raft, state)
        {
            rounds.removeFirst()
            hasCleared = false
            for batch in round.batches {
                answered.append((batch, batch.questions.map { answer($0, raft, state) }))
            }
            guard let time = round.expiryTime else { continue }
            revokedCount += UInt64(revoke(expiredBy: time, &raft, state))
        }
        rounds.requestConfirmation(from: &raft, now: now)
        return answered
    }

    private mutating func answer(
        _ question: LeaderQuestion, _ raft: Raft, _ state: MemberState
    ) -> Int64 {
        switch question {
        case .renewLease(let id): keeper?.restart(id, state) ?? LeaderQuestion.noLease
        case .timeOfLease(let id): keeper?.secondsLeft(id, state) ?? LeaderQuestion.noLease
        case .isCaughtUp(let member): raft.isCaughtUp(member) ? 1 : 0
        }
    }

    /// Clears the checkpoints of the leases that a round renews. Returns false if there are none.
    private mutating func waitsForCheckpoints(
        _ round: QuestionRounds.Round, _ raft: inout Raft, _ state: MemberState
    ) -> Bool {
        guard !hasCleared else { return false }
        var cleared: [LeaseCheckpoint] = []
        for case .renewLease(let id) in round.batches.lazy.flatMap(\.questions)
        where state.lease(id)?.remainingTTL ?? 0 > 0 {
            cleared.append(LeaseCheckpoint(id: id, remainingTTL: 0))
        }
        guard !cleared.isEmpty else { return false }
        hasCleared = propose(checkpoints: cleared, to: &raft)
        return true
    }

    /// Returns the number of revocations. The next step follows when they are applied.
    private mutating func revoke(
        expiredBy time: Int64, _ raft: inout Raft, _ state: MemberState
    ) -> Int {
        guard let expired = keeper?.takeExpired(by: time, state), !expired.isEmpty else { return 0 }
        let granted = ClusterCommand.leasesGrantedAgain(in: raft.unappliedEntries)
        let revocations = expired.filter { !granted.contains($0) }
            .map { V3Command.leaseRevoke(LeaseRevokeRequest(id: $0)) }
        guard propose(revocations, to: &raft) else { return 0 }
        continueExpiry(by: time)
        return revocations.count
    }

    private mutating func propose(checkpoints: [LeaseCheckpoint], to raft: inout Raft) -> Bool {
        !checkpoints.isEmpty
            && propose(
                [.leaseCheckpoint(LeaseCheckpointRequest(checkpoints: checkpoints))], to: &raft)
    }

    /// Returns false if Raft takes nothing now.
    private mutating func propose(_ commands: [V3Command], to raft: inout Raft) -> Bool {
        assert(raft.isLeader && raft.term == term, "no other leader gets these commands")
        let entries = commands.map { Entry(data: ClusterCommand.v3($0).entryData(id: 0)) }
        guard !entries.isEmpty, (try? raft.propose(entries)) != nil else { return false }
        proposedThrough = raft.lastIndex
        return true
    }
}
