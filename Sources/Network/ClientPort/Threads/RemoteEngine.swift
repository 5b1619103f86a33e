internal import MemberEngine
internal import NIOCore

/// The engine as a client thread sees it: the state of its last turn, and a queue of requests.
///
/// Used on the client thread's event loop.
final class RemoteEngine {
    private(set) var state: PublishedState
    private var stateNumber: UInt64 = 0
    private let publication: StatePublication
    private let eventLoop: any EventLoop
    private let requestsCount: ThreadCounter
    private var queued: [EngineRequest] = []
    private let send: @Sendable ([EngineRequest]) -> Void

    /// - Parameter send: passes a batch to the engine's thread.
    init(
        _ state: PublishedState, _ publication: StatePublication, _ eventLoop: any EventLoop,
        _ requestsCount: ThreadCounter, send: @escaping @Sendable ([EngineRequest]) -> Void
    ) {
        (self.state, self.publication, self.eventLoop) = (state, publication, eventLoop)
        (self.requestsCount, self.send) = (requestsCount, send)
    }

    /// Loads the newest state. Costs one atomic load if the state is unchanged.
    func refresh() { publication.refresh(&state, &stateNumber) }

    func beginRequest() {
        refresh()
        requestsCount.increment()
    }

    func enqueue(_ kind: EngineRequest.Kind, _ ticket: Ticket) {
        // The task runs after all sockets that have input in this turn.
        if queued.isEmpty { eventLoop.assumeIsolated().execute { [self] in sendRequests() } }
        queued.append(EngineRequest(ticket: ticket, kind: kind))
    }

    func sendRequests() {
        guard !queued.isEmpty else { return }
        let batch = queued
        queued = []
        send(batch)
    }
}
