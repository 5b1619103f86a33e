internal import MemberEngine
internal import NIOCore

/// The linearizable reads that the member makes for itself. Their tickets name no connection.
struct QuorumChecks {
    private static let connection = Ticket.unanswered.connection - 1

    private var waiting: [UInt32: EventLoopPromise<Refusal?>] = [:]
    private var lastNumber: UInt32 = 0

    var isEmpty: Bool { waiting.isEmpty }

    /// Returns the ticket for the engine, which limits the number of reads and answers each.
    mutating func add(_ promise: EventLoopPromise<Refusal?>) -> Ticket {
        lastNumber &+= 1
        waiting[lastNumber] = promise
        return Ticket(connection: Self.connection, request: lastNumber)
    }

    /// Removes the checks that `answers` end, and returns them with their results.
    mutating func remove(
        endedBy answers: [(Ticket, Outcome)]
    ) -> [(EventLoopPromise<Refusal?>, Refusal?)] {
        answers.compactMap { ticket, outcome in
            guard ticket.connection == Self.connection,
                let promise = waiting.removeValue(forKey: ticket.request)
            else { return nil }
            guard case .refused(let refusal) = outcome else { return (promise, nil) }
            return (promise, refusal)
        }
    }

    mutating func removeAll() -> [EventLoopPromise<Refusal?>] {
        Array(exchange(&waiting, with: [:]).values)
    }
}
