internal import MemberEngine
internal import NIOCore
internal import StateMachine

/// The results of one engine turn for the clients of one thread, in delivery order.
///
/// `@unchecked Sendable`: an `Outcome` contains immutable values only.
struct ClientDelivery: @unchecked Sendable {
    var replies: [JobReply] = []
    var answers: [(Ticket, Outcome)] = []
    var changes = StateChanges()

    var isEmpty: Bool { replies.isEmpty && answers.isEmpty && changes.isEmpty }
}

/// A client thread as the engine's thread sees it.
struct ClientThread {
    let loop: NIOLoopBoundBox<ClientLoop>
    /// The results of the current turn so far.
    var delivery = ClientDelivery()
    private let requestsCount: ThreadCounter
    private var requestsCountSeen: UInt64 = 0
    private let mailbox: DeliveryBox

    init(_ loop: NIOLoopBoundBox<ClientLoop>, _ mailbox: DeliveryBox, requestsCount: ThreadCounter)
    {
        (self.loop, self.mailbox, self.requestsCount) = (loop, mailbox, requestsCount)
    }

    /// Returns whether the thread has begun a request since the last call.
    mutating func wasActive() -> Bool {
        let count = requestsCount.value
        defer { requestsCountSeen = count }
        return count != requestsCountSeen
    }

    /// Sends the turn's results to the client thread. Returns false if too many events wait for it.
    ///
    /// - Parameter always: whether to wake the thread even if there are no results.
    mutating func send(_ history: HistoryBounds, always: Bool = false) -> Bool {
        guard always || !delivery.isEmpty else { return true }
        var next = ClientDelivery()
        next.answers.reserveCapacity(delivery.answers.count)
        let state = mailbox.put(exchange(&delivery, with: next), history, always: always)
        if state.needsWake { loop.eventLoop.execute { [loop] in loop.value.receive() } }
        return !state.isOverLimit
    }
}
