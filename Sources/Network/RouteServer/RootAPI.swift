package import ClientPort

/// The API that gets all requests whose paths no `MountedAPI` has.
package protocol RootAPI: Sendable {
    /// Called once for each loop that serves clients, on that loop.
    func makeRoutes(on loop: ClientLoop) -> any RootRoutes

    /// See `ClientProtocol.tick`.
    func tick(now: Int64)

    /// See `ClientProtocol.finish`.
    func finish()
}

/// The part of a `RootAPI` that belongs to one event loop.
package protocol RootRoutes: LoopObserver {
    func makeRoutes(for connection: ClientConnection) -> any ConnectionRoutes

    /// Counts an answer that the root API did not make: a refusal, or one of the mounted API.
    ///
    /// - Parameter start: see `RequestNote.at`.
    func countOtherAnswer(_ status: Status, isMounted: Bool, start: Int64)
}

/// The part of a `RootAPI` that belongs to one connection. The connection's tickets lead to it.
package protocol ConnectionRoutes: OutcomeReceiver {
    /// Answers a request, now or later.
    ///
    /// - Parameter now: in monotonic nanoseconds.
    func start(_ request: ClientRequest, number: UInt32, now: Int64)

    /// Answers a request whose method the decoder of HTTP/1 does not know.
    func startUnknownMethod(at target: String, number: UInt32)

    /// Ends the work that may wait for long, because the server stops or a watcher has hung up.
    func stop()

    /// Called once, when the connection has closed.
    func connectionClosed()
}
