internal import ClientPort
internal import MemberEngine

/// The continuations of one event loop that wait for the engine. They share one slot of the loop,
/// because a call of any transport may wait several times. The engine limits their number.
final class Waiters: OutcomeReceiver {
    private var waiting: [UInt32: Waiter] = [:]
    private var next = Ticket.unanswered

    init(on loop: ClientLoop) { next = loop.add(receiver: self) }

    func add(_ waiter: Waiter) -> Ticket {
        defer { next.request &+= 1 }
        waiting[next.request] = waiter
        return next
    }

    func remove(_ ticket: Ticket) { waiting[ticket.request] = nil }

    func receive(_ outcome: Outcome, request: UInt32) {
        waiting.removeValue(forKey: request)?.receive(outcome)
    }
}
