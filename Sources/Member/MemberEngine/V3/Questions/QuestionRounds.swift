import DequeModule
import Raft
import RaftModel

/// The work of one term's leader that waits until a quorum has confirmed its leadership.
///
///     collecting ──open──▶ unconfirmed ──read index──▶ confirmed ──index applied──▶ ready
///
/// Rounds become ready in their order. Times are monotonic nanoseconds.
struct QuestionRounds {
    struct Round {
        var batches: [QuestionBatch] = []
        /// Set if the leases that had run out at this time of the `LeaseKeeper` are to be revoked.
        var expiryTime: Int64?
        fileprivate var context: UInt64 = 0
        fileprivate var index: UInt64?
    }

    private struct BatchID: Hashable {
        let asker: MemberID
        let number: UInt64
    }

    /// Contexts of reads are lower, and those of `TimeQuestion` higher.
    private static let contextBase: UInt64 = 1 << 62
    /// Further questions are dropped, and their members repeat them.
    private static let questionsMax = 1 << 20

    private let repeatInterval: Int64
    private var collecting = Round()
    private var open = Deque<Round>()
    /// The number of rounds at the front of `open` that are confirmed.
    private var confirmedCount = 0
    private var waitingIDs: Set<BatchID> = []
    private var questionsCount = 0
    private var lastContext: UInt64
    private var requestedAt: Int64 = 0
    private(set) var hasExpiry = false

    init(_ timeouts: Timeouts, term: UInt64) {
        repeatInterval = timeouts.election / 2
        lastContext = Self.contextBase | (term & 0xFFFF) << 44
    }

    mutating func add(_ batch: QuestionBatch) {
        guard questionsCount < Self.questionsMax, !batch.questions.isEmpty,
            waitingIDs.insert(BatchID(asker: batch.asker, number: batch.number)).inserted
        else { return }
        collecting.batches.append(batch)
        questionsCount += batch.questions.count
    }

    mutating func addExpiry(at time: Int64) { (collecting.expiryTime, hasExpiry) = (time, true) }

    /// Opens a round for the new work, and requests a confirmation if one is due.
    mutating func requestConfirmation(from raft: inout Raft, now: Int64) {
        if !collecting.batches.isEmpty || collecting.expiryTime != nil {
            lastContext += 1
            collecting.context = lastContext
            open.append(exchange(&collecting, with: Round()))
        } else if confirmedCount == open.count || now - requestedAt < repeatInterval {
            return
        }
        requestedAt = now
        raft.readIndex(context: lastContext)
    }

    /// A read index also confirms all earlier rounds. Other contexts are ignored.
    mutating func confirm(_ context: UInt64, index: UInt64) {
        guard context <= lastContext else { return }
        while confirmedCount < open.count, open[confirmedCount].context <= context {
            open[confirmedCount].index = index
            confirmedCount += 1
        }
    }

    /// Returns the oldest round if it is ready.
    func first(applied: UInt64) -> Round? {
        guard let index = open.first?.index, index <= applied else { return nil }
        return open.first
    }

    /// Removes the round that `first` has returned.
    mutating func removeFirst() {
        let round = open.removeFirst()
        confirmedCount -= 1
        if round.expiryTime != nil { hasExpiry = false }
        for batch in round.batches {
            waitingIDs.remove(BatchID(asker: batch.asker, number: batch.number))
            questionsCount -= batch.questions.count
        }
    }
}
