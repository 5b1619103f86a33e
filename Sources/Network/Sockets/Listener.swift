package import Addresses
internal import Logging
package import NIOCore
internal import NIOPosix
internal import NameLookup
internal import Glibc

/// A TCP port or unix socket that accepts connections, for peers or for clients.
///
/// To stop, the owner closes the listener first and then its connections.
package struct Listener: Sendable {
    /// Sets up one accepted connection, on its event loop.
    package typealias Setup = @Sendable (any Channel) throws -> Void

    /// The requested URL with the bound port: port 0 selects a free one.
    package let url: EndpointURL
    private let socket: ListeningSocket

    /// Accepts the connections that wait in the system's queue, and all later ones. A port can so
    /// be bound before the server can respond on it.
    package func startAccepting() -> EventLoopFuture<Void> { socket.startAccepting() }

    /// Returns `setup`, after `secure` if the URL is `https`.
    package func connectionSetup(
        secure: Setup?, _ setup: @escaping Setup
    ) throws(ListenerError) -> Setup {
        guard url.scheme == .https else { return setup }
        guard let secure else { throw ListenerError(.noTLS, url: url) }
        return { channel in
            try secure(channel)
            try setup(channel)
        }
    }

    /// Stops accepting. Accepted connections stay open. Removes the file of a unix socket.
    package func close() -> EventLoopFuture<Void> { socket.close() }

    /// Listens on `url`, and spreads the connections over the loops of `group`. Fails with a
    /// `ListenerError`. Can be called on any thread.
    ///
    /// A host name is resolved on another thread, and the first of its addresses that this machine
    /// has is used, IPv4 before IPv6. An empty host, `0.0.0.0` and `[::]` all mean every address of
    /// the machine, IPv6 and IPv4, as in etcd.
    ///
    /// - Parameters:
    ///   - isAccepting: if false, connections wait in the system's queue until `startAccepting`.
    ///   - reusesPort: lets other processes bind the port, too (`SO_REUSEPORT`).
    ///   - secure: adds TLS; required for an `https` URL.
    ///   - setup: adds the handlers above it.
    package static func bind(
        _ url: EndpointURL, on group: any EventLoopGroup, isAccepting: Bool = true,
        reusesPort: Bool = false, secure: Setup? = nil, setup: @escaping Setup
    ) -> EventLoopFuture<Listener> {
        let loop = group.next()
        if url.scheme == .https, secure == nil {
            return loop.makeFailedFuture(ListenerError(.noTLS, url: url))
        }
        let securing = url.scheme == .https ? secure : nil
        let bind: ListeningSocket.Bind = { address in
            ServerBootstrap(group: loop, childGroup: group)
                .serverChannelOption(.backlog, value: backlog)
                .serverChannelOption(.autoRead, value: isAccepting)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .serverChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try SocketOptions.prepareListener(
                            channel, at: address, reusesPort: reusesPort)
                        try channel.pipeline.syncOperations.addHandler(acceptBackoff(of: url))
                    }
                }
                // One buffer a turn, so that a connection cannot hold up the others: four buffers
                // may hold tens of thousands of small requests.
                .childChannelOption(.maxMessagesPerRead, value: 1)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try securing?(channel)
                        try setup(channel)
                    }
                }
                .bind(to: address)
        }
        return addresses(of: url, on: loop).flatMap { addresses in
            bindFirst(of: addresses[...], url, on: loop, bind: bind)
        }
    }

    /// The kernel lowers this to `net.core.somaxconn`. A connection that finds the queue full is
    /// tried again after a second, which is all of a proxy's dial timeout.
    private static let backlog: Int32 = 65_535

    /// A connection that cannot be accepted stays ready, and would keep the event loop busy.
    private static func acceptBackoff(of url: EndpointURL) -> AcceptBackoffHandler {
        AcceptBackoffHandler { error in
            guard [EMFILE, ENFILE, ENOBUFS, ENOMEM].contains(error.errnoCode) else { return nil }
            let cause = String(cString: strerror(error.errnoCode))
            Logger(label: "etcdmain").warning("cannot accept a connection on \(url): \(cause)")
            return .milliseconds(100)
        }
    }

    private static func bindFirst(
        of addresses: ArraySlice<SocketAddress>, _ url: EndpointURL, on loop: any EventLoop,
        bind: @escaping ListeningSocket.Bind
    ) -> EventLoopFuture<Listener> {
        guard let address = addresses.first else {
            return loop.makeFailedFuture(ListenerError(.noSuchHost, url: url))
        }
        return bind(address).map { channel in
            let port = channel.localAddress?.port.flatMap(UInt16.init(exactly:)) ?? url.port
            let bound =
                port == url.port ? url : EndpointURL(scheme: url.scheme, host: url.host, port: port)
            let socket = ListeningSocket(
                channel, url: bound, address: channel.localAddress ?? address, bind: bind)
            return Listener(url: bound, socket: socket)
        }.flatMapError { error in
            let number = (error as? IOError)?.errnoCode
            // Not if another program has the port: the next address may be only half of them.
            if addresses.count > 1, let number, isMissingAddress(number) {
                return bindFirst(of: addresses.dropFirst(), url, on: loop, bind: bind)
            }
            return loop.makeFailedFuture(ListenerError(ofBind: error, url: url, address: address))
        }
    }

    /// Whether this machine lacks the address, or all of its kind, as IPv6 can be switched off.
    private static func isMissingAddress(_ number: Int32) -> Bool {
        [EADDRNOTAVAIL, EAFNOSUPPORT, EPROTONOSUPPORT].contains(number)
    }

    /// The addresses of the URL's host, in the order in which to try them.
    private static func addresses(
        of url: EndpointURL, on loop: any EventLoop
    ) -> EventLoopFuture<[SocketAddress]> {
        if let path = url.socketPath {
            return NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
                [try SocketFile.prepare(path, of: url)]
            }
        }
        let texts = url.isUnspecifiedHost ? ["::", "0.0.0.0"] : [url.host]
        let known = texts.compactMap { try? SocketAddress(ipAddress: $0, port: Int(url.port)) }
        guard known.isEmpty else { return loop.makeSucceededFuture(known) }
        return NameLookup.hosts.lookUp(url.host, by: .now() + .seconds(5), on: loop)
            .map { $0.ipv4First.with(port: Int(url.port)) }
            .flatMapErrorThrowing { throw ListenerError(.lookup("\($0)"), url: url) }
    }
}
