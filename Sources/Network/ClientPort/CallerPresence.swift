package import MemberEngine

/// Tells the engine when the client of a call leaves while its write waits. The transport reports
/// the client's side, and the service reports the write.
package struct CallerPresence {
    private var write: (ticket: Ticket, engine: EngineAccess)?
    private var inputEnd: InputEnd?
    private var request: Budget.Share?

    package init() {}

    // MARK: - The service

    /// See `InputEnd.isFinal`.
    package func hasLeft(_ engine: EngineAccess) -> Bool { inputEnd?.isFinal(engine) ?? false }

    /// A call has one write at a time.
    package mutating func proposed(_ ticket: Ticket, to engine: EngineAccess) {
        (write, request) = ((ticket, engine), nil)
        if inputEnd != nil { engine.abandon(ticket, .inputEnded) }
    }

    /// Charges a request until its write is proposed, or else for as long as its call is in memory.
    package mutating func holdUnlessProposed(_ bytes: Int, of budget: Budget) {
        guard write == nil else { return }
        request = Budget.Share(of: budget)
        request?.resize(to: bytes)
    }

    package mutating func answered() { write = nil }

    // MARK: - The transport

    package mutating func inputEnded(_ engine: EngineAccess) {
        inputEnd = InputEnd(engine)
        if let write { engine.abandon(write.ticket, .inputEnded) }
    }

    package mutating func callEnded() {
        if let write = write.take() { write.engine.abandon(write.ticket, .gone) }
    }
}
