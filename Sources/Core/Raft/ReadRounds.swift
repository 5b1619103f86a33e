import DequeModule
import RaftModel

/// A leader's linearizable reads, and the rounds of heartbeats that confirm them.
///
///     waiting ── a round opens ──▶ open (number, commit index) ── a quorum answered ──▶ answered
struct ReadRounds: Sendable {
    struct Request: Sendable {
        var context: UInt64
        var from: MemberID
    }

    struct Round: Sendable {
        var number: UInt64
        /// The leader's commit index when the round opened.
        var index: UInt64
        var requests: [Request]
    }

    /// Reads beyond this limit are dropped. Their members retry.
    static let waitingMax = 65_536

    var waiting: [Request] = []
    private(set) var open = Deque<Round>()
    /// Numbers begin at 1 and are never used twice in a run.
    private(set) var lastOpened: UInt64 = 0

    mutating func add(_ request: Request) {
        guard waiting.count < Self.waitingMax else { return }
        waiting.append(request)
    }

    /// Moves all waiting reads into a new round.
    mutating func openRound(index: UInt64) {
        lastOpened += 1
        open.append(Round(number: lastOpened, index: index, requests: waiting))
        waiting.removeAll(keepingCapacity: true)
    }

    /// Drops all reads. The numbering continues, so that late responses do not match new rounds.
    mutating func removeAll() {
        waiting.removeAll()
        open.removeAll()
    }

    /// Removes and returns the rounds up to `number`, which a quorum has confirmed.
    mutating func takeConfirmed(through number: UInt64) -> [Round] {
        var confirmed: [Round] = []
        while let first = open.first, first.number <= number {
            confirmed.append(open.removeFirst())
        }
        return confirmed
    }
}
