internal import NIOCore
internal import NIOPosix
internal import NameLookup
internal import Synchronization

/// Keeps a pool for each host name, which connects to one of the name's addresses.
///
/// AsyncHTTPClient takes no resolver, and with its own a name that hangs stops the lookups of all
/// others. It does take a fixed address for a name, and still verifies the certificate by the name.
final class HostRoutes: Sendable {
    struct Server: Hashable {
        let host: String
        let port: Int
    }

    struct Route {
        let address: SocketAddress
        let pool: ConnectionPool
    }

    private let routes = Mutex<[Server: Route]>([:])
    private let connectTimeout: TimeAmount
    private let makePool: @Sendable (_ addresses: [String: String]) -> ConnectionPool

    private static let routesMax = 64

    init(
        connectTimeout: TimeAmount,
        makePool: @escaping @Sendable (_ addresses: [String: String]) -> ConnectionPool
    ) {
        (self.connectTimeout, self.makePool) = (connectTimeout, makePool)
    }

    /// Runs `send` with the server's pool. If that cannot connect any more, and the name leads to
    /// another address, it runs once more.
    func withPool(
        of server: Server, by deadline: NIODeadline, _ hosts: HostTable,
        send: (ConnectionPool) async throws(TransportError) -> HTTPStream
    ) async throws(TransportError) -> HTTPStream {
        var mayRepeat = routes.withLock { $0[server] != nil }
        var route = try await route(to: server, by: deadline, hosts)
        while true {
            do { return try await send(route.pool) } catch var error {
                if error.kind != .cancelled { forget(route, to: server) }
                guard case .noConnection = error.kind else { throw error }
                error.address = TransportError.text(of: route.address)
                guard mayRepeat, let next = try? await self.route(to: server, by: deadline, hosts),
                    next.address != route.address
                else { throw error }
                (route, mayRepeat) = (next, false)
            }
        }
    }

    private func forget(_ route: Route, to server: Server) {
        routes.withLock { if $0[server]?.pool === route.pool { $0[server] = nil } }
    }

    private func route(
        to server: Server, by deadline: NIODeadline, _ hosts: HostTable
    ) async throws(TransportError) -> Route {
        let end = min(deadline, .now() + connectTimeout)
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        let known = routes.withLock { $0[server] }
        let lookup = hosts.lookUp(server.host, known == nil ? .usual : .recent, by: end, on: loop)
        let route = lookup.flatMap { found in
            let addresses = found.with(port: server.port)
            if let known, addresses.contains(known.address) {
                return loop.makeSucceededFuture(known)
            }
            return Self.choose(among: addresses, server, by: end, on: loop)
                .map { self.add($0, for: server) }
        }
        return try await Self.value(of: route)
    }

    /// Requests that begin together share one pool.
    private func add(_ address: SocketAddress, for server: Server) -> Route {
        routes.withLock { routes in
            if let route = routes[server], route.address == address { return route }
            if routes.count >= Self.routesMax { routes.removeAll() }
            let pool = makePool([server.host: address.ipAddress ?? server.host])
            let route = Route(address: address, pool: pool)
            routes[server] = route
            return route
        }
    }

    /// Of several addresses, it takes the first that accepts a connection.
    private static func choose(
        among addresses: [SocketAddress], _ server: Server, by end: NIODeadline,
        on loop: any EventLoop
    ) -> EventLoopFuture<SocketAddress> {
        guard addresses.count > 1 else { return loop.makeSucceededFuture(addresses[0]) }
        return ClientBootstrap(group: loop).connectTimeout(end - .now())
            .connect(host: server.host, port: server.port, at: addresses, on: loop).map { channel in
                defer { channel.close(promise: nil) }
                return channel.remoteAddress ?? addresses[0]
            }
    }

    /// Unlike a future, a stream stops waiting when its task is cancelled.
    private static func value(of route: EventLoopFuture<Route>) async throws(TransportError)
        -> Route
    {
        let results = AsyncStream { stream in route.whenComplete { stream.yield($0) } }
        for await result in results { return try result.mapError { TransportError($0) }.get() }
        throw TransportError(CancellationError())
    }
}

extension HostRoutes.Server {
    /// Returns nil for a host that needs no name server.
    init?(named host: String, port: Int) {
        guard host != "localhost", !host.contains(":"),
            (try? SocketAddress(ipAddress: host, port: 0)) == nil
        else { return nil }
        self.init(host: host, port: port)
    }
}
