package import MemberEngine
package import NIOCore
package import StateMachine

/// A protocol that clients speak on a `ClientPort`.
package protocol ClientProtocol: Sendable {
    /// The first bytes of each connection of this protocol. The port's first protocol needs none.
    var preface: [UInt8] { get }

    /// Called once for each loop that serves clients, on that loop.
    func makeService(on loop: ClientLoop) -> any LoopService

    /// Called on the engine's event loop at each heartbeat interval, with monotonic nanoseconds.
    func tick(now: Int64)

    /// Called on the engine's event loop when the engine has stopped.
    func finish()
}

/// The part of a protocol that belongs to one event loop. The loop calls it for each batch, and not
/// for each request.
package protocol LoopService: LoopObserver {
    /// Adds the protocol's handlers to the channel. One of them calls `ClientLoop.add`.
    ///
    /// - Parameter choice: the services of the listener that has accepted the channel.
    func accept(_ channel: any Channel, isSecure: Bool, _ choice: ProtocolChoice) throws

    /// Reports to the client that the port is full, and closes the channel.
    func refuse(_ channel: any Channel) throws
}

/// An API on one event loop, as far as it follows the engine and the time.
package protocol LoopObserver: AnyObject {
    /// Called before a delivery, with the answers of all protocols. No request is being handled, so
    /// the service can end watches whose access was withdrawn.
    func willDeliver(_ answers: [(Ticket, Outcome)])

    /// Sends the events of the service's own watches. `changes` has those of all protocols.
    func deliver(_ changes: StateChanges)

    /// Called before the connections are stopped.
    func willStop()

    /// Called about once a second.
    func releaseUnusedMemory()
}

/// The owner of the tickets of one slot of a `ClientLoop`.
package protocol OutcomeReceiver: AnyObject {
    /// Receives the engine's outcome for the ticket with this request number.
    func receive(_ outcome: Outcome, request: UInt32)
}

/// A connection in a slot of a `ClientLoop`.
package protocol PortConnection: AnyObject {
    /// The memory of its unsent bytes that no other budget counts.
    var unsentMemoryBytes: Int { get }
    /// The `connection` of the ticket that `ClientLoop.add` has returned.
    var slot: UInt32 { get }

    /// nil after the connection has closed.
    var channel: (any Channel)? { get }

    /// The socket to poll for the next request; nil if there is none.
    var descriptor: CInt? { get }

    /// The start of the last request, in monotonic nanoseconds; nil while anything is under way.
    var idleSince: Int64? { get }

    /// Sends the output of a batch. Follows `ClientLoop.scheduleFlush`.
    func flush()

    /// Continues deferred work, and returns its cost in bytes. Follows `ClientLoop.scheduleTurn`.
    func runTurn() -> Int

    /// Closes the connection if its client is too slow. Called about once a second.
    func checkTimeouts(now: Int64)

    /// Ends the watches, starts no more requests, and closes after the pending answers.
    func stop()

    /// Closes the idle connection to make room for another.
    func evict()

    /// Closes the connection at once, and drops unsent output.
    func cut()
}

/// The services of a `ClientPort` that one of its listeners offers.
package enum ProtocolChoice: Sendable {
    case all
    /// The routes of HTTP, over either version.
    case routes
    case grpc
}

extension PortConnection {
    package var unsentMemoryBytes: Int { 0 }
}
