package import ClientPort
internal import MemberEngine
package import Monitoring
package import NIOCore
package import RouteServer
internal import StateMachine
internal import Synchronization

/// The v2 API and the pages of a member, as the root of the routes of a `ClientPort`.
package final class V2Routes: RootAPI {
    private let configuration: ClientServerConfiguration
    private let shared: SharedState
    private let engine: NIOLoopBound<Engine>
    private let router: NIOLoopBound<any RequestRouter>?

    /// Must be called on the engine's event loop.
    ///
    /// - Parameter router: needs the engine, so the port must have no client threads.
    package init(
        for port: ClientPort, monitor: MemberMonitor, configuration: ClientServerConfiguration,
        router: (any RequestRouter)? = nil
    ) {
        precondition(router == nil || !port.hasClientThreads, "a router needs the engine")
        self.configuration = configuration
        shared = SharedState(configuration, NIOLoopBound(monitor, eventLoop: port.eventLoop))
        engine = NIOLoopBound(port.engine, eventLoop: port.eventLoop)
        self.router = router.map { NIOLoopBound($0, eventLoop: port.eventLoop) }
    }

    package func makeRoutes(on loop: ClientLoop) -> any RootRoutes {
        let server = ClientServer(loop, configuration, shared, router: router?.value)
        shared.add(server)
        return server
    }

    package func tick(now: Int64) {
        shared.reads.report(to: engine.value)
        let state = engine.value.state
        shared.keptVersions.withLock {
            $0.follow(historyNumber: state.historyNumber, lacksKeys: state.lacksKeys)
            $0.dropUnused(now: now)
        }
    }

    /// Returns the sum of the requests that all event loops have counted.
    package func requestCounts() -> EventLoopFuture<RequestCounts> {
        shared.requestCounts(on: engine.eventLoop)
    }

    package func finish() { shared.removeServers() }
}
