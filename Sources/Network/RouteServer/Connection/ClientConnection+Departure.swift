package import ClientPort
package import MemberEngine

/// The writes of a client that has closed the connection, or its sending side. See `Departure` and
/// `InputEnd`.
extension ClientConnection {
    func abandonWrites(_ departure: Departure) {
        for number in order.unansweredWrites {
            loop.engine.abandon(ticket(number), departure)
        }
    }

    /// Must be called when a request may have proposed a write.
    package func didPropose(_ number: UInt32) {
        guard inputEnd != nil else { return }
        loop.engine.abandon(ticket(number), .inputEnded)
    }

    /// Returns the outcome with which a request goes on after the end of the input. Once the client
    /// counts as gone, no further write starts or continues.
    package func outcome(after inputEnd: InputEnd, _ outcome: Outcome, of number: UInt32) -> Outcome
    {
        if case .refused(.abandoned) = outcome { order.end() }
        guard inputEnd.isFinal(loop.engine) else { return outcome }
        order.end()
        guard case .readable = outcome, order.isWrite(number) else { return outcome }
        return .refused(.abandoned)
    }
}
