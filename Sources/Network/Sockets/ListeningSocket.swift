internal import Addresses
internal import Logging
internal import NIOCore
internal import Synchronization

/// Keeps a socket listening on one address until its owner closes it.
///
/// SwiftNIO silently closes a server channel after most errors of `accept`, although Linux also
/// reports the error of a single connection there. A member would then run on without its port.
final class ListeningSocket: Sendable {
    typealias Bind = @Sendable (SocketAddress) -> EventLoopFuture<any Channel>

    private struct State {
        var channel: any Channel
        var hasStarted = false
        var isClosed = false
    }

    /// The pauses before new binds double from the first to the longest.
    private static let firstPause = TimeAmount.milliseconds(100)
    private static let longestPause = TimeAmount.seconds(5)

    private let url: EndpointURL
    private let address: SocketAddress
    private let loop: any EventLoop
    private let bind: Bind
    private let state: Mutex<State>

    /// - Parameter bind: returns a new channel on the event loop of `channel`.
    init(_ channel: any Channel, url: EndpointURL, address: SocketAddress, bind: @escaping Bind) {
        self.url = url
        self.address = address
        self.bind = bind
        loop = channel.eventLoop
        state = Mutex(State(channel: channel))
        adopt(channel)
    }

    func startAccepting() -> EventLoopFuture<Void> {
        let channel = update { $0.hasStarted = true }.channel
        return channel.setOption(.autoRead, value: true).flatMapErrorThrowing { error in
            // A lost channel's successor will accept.
            if channel.isActive { throw error }
        }
    }

    func close() -> EventLoopFuture<Void> {
        let channel = update { $0.isClosed = true }.channel
        return channel.isActive ? channel.close() : loop.makeSucceededVoidFuture()
    }

    private var isClosed: Bool { state.withLock { $0.isClosed } }

    private func update(_ change: (inout State) -> Void) -> State {
        state.withLock { state in
            change(&state)
            return state
        }
    }

    private func adopt(_ channel: any Channel) {
        let state = update { $0.channel = channel }
        guard !state.isClosed else { return channel.close(promise: nil) }
        if state.hasStarted { _ = startAccepting() }
        channel.closeFuture.whenComplete { _ in self.rebind(after: Self.firstPause) }
    }

    /// An event loop that shuts down closes its channels, too. It then drops the task.
    private func rebind(after pause: TimeAmount) {
        guard !isClosed else { return }
        loop.scheduleTask(in: pause) { [self] in
            guard !isClosed else { return }
            bind(address).whenComplete { self.finishRebind($0, pause: pause) }
        }
    }

    private func finishRebind(_ result: Result<any Channel, any Error>, pause: TimeAmount) {
        let log = Logger(label: "etcdmain")
        switch result {
        case .success(let channel):
            log.warning("the socket of \(url) failed; listening on a new one")
            adopt(channel)
        case .failure(let cause):
            let error = ListenerError(ofBind: cause, url: url, address: address)
            log.error("the socket of \(url) failed, and kvd keeps trying to replace it: \(error)")
            rebind(after: min(pause * 2, Self.longestPause))
        }
    }
}
