package import MemberEngine

/// Tells the engine when the client of a call leaves while its write waits. The transport reports
/// the client's side, and the service reports the write.
package struct CallerPresence {
    private var write: (ticket: Ticket, engine: EngineAccess)?
    private var inputEnd: InputEnd?

    package init() {}

    // MARK: - The service

    /// See `InputEnd.isFinal`.
    package func hasLeft(_ engine: EngineAccess) -> Bool { inputEnd?.isFinal(engine) ?? false }

    /// A call has one write at a time.
    package mutating func proposed(_ ticket: Ticket, to engine: EngineAccess) {
        write = (ticket, engine)
        if inputEnd != nil { engine.abandon(ticket, .inputEnded) }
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
