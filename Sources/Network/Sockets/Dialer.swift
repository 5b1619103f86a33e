package import Addresses
package import NIOCore
internal import NIOPosix
internal import NameLookup

/// Opens connections to servers, all on one event loop.
package struct Dialer: Sendable {
    package let eventLoop: any EventLoop
    private let security: TransportSecurity
    /// The kernel closes a connection when sent bytes stay unacknowledged for this time.
    private let silenceMax: TimeAmount

    package init(
        eventLoop: any EventLoop, security: TransportSecurity, silenceMax: TimeAmount
    ) {
        (self.eventLoop, self.security, self.silenceMax) = (eventLoop, security, silenceMax)
    }

    /// Connects, and ends the TLS handshake for an `https` URL. The caller adds HTTP.
    ///
    /// - Parameter proxy: an HTTP proxy to go through. For an `http` URL the returned connection
    ///   leads to the proxy itself.
    package func connect(
        to url: EndpointURL, through proxy: HTTPProxy? = nil, timeout: TimeAmount
    ) -> EventLoopFuture<any Channel> {
        if url.scheme == .https, security.prepareClient == nil {
            return eventLoop.makeFailedFuture(DialError.noTLS(url))
        }
        let connection = open(proxy?.endpoint ?? url, timeout: timeout)
        let reached = proxy.map { naming($0, connection) } ?? connection
        guard url.scheme == .https, let prepare = security.prepareClient else { return reached }
        guard let proxy else {
            return reached.flatMap { Self.then($0) { try prepare($0, url) } }
        }
        let tunnel = reached.flatMap { channel in
            Self.then(channel) {
                try ConnectTunnel.open(on: $0, to: url, through: proxy, timeout: timeout)
            }
        }
        return naming(proxy, tunnel).flatMap { Self.then($0) { try prepare($0, url) } }
    }

    /// Connects without TLS.
    func open(_ server: EndpointURL, timeout: TimeAmount) -> EventLoopFuture<any Channel> {
        if let path = server.socketPath {
            return ClientBootstrap(group: eventLoop).connectTimeout(timeout)
                .connect(unixDomainSocketPath: path)
        }
        // As in Go, an empty host as in `http://:2380` is this machine.
        let (host, port) = (server.host.isEmpty ? "127.0.0.1" : server.host, Int(server.port))
        if let address = try? SocketAddress(ipAddress: host, port: port) {
            return bootstrap(timeout).connect(to: address)
        }
        // Each step has the whole time, so that an error names the one that was slow.
        return NameLookup.hosts.lookUp(host, by: .now() + timeout, on: eventLoop).flatMap {
            bootstrap(timeout).connect(host: host, port: port, at: $0, on: eventLoop)
        }
    }

    private func bootstrap(_ timeout: TimeAmount) -> ClientBootstrap {
        let plain = ClientBootstrap(group: eventLoop).connectTimeout(timeout)
        let bound = security.sourceAddress.map { plain.bind(to: $0) } ?? plain
        return bound.channelInitializer { [silenceMax] channel in
            channel.eventLoop.makeCompletedFuture {
                try SocketOptions.apply(to: channel, silenceMax: silenceMax)
            }
        }
    }

    /// Turns failures into errors that name the proxy.
    private func naming(
        _ proxy: HTTPProxy, _ connection: EventLoopFuture<any Channel>
    ) -> EventLoopFuture<any Channel> {
        connection.flatMapErrorThrowing { error in
            if error is DialError { throw error }
            throw DialError.proxy(proxy.endpoint, problem: DialError.text(of: error))
        }
    }

    /// Returns the channel after `step` has ended. Closes it if `step` throws.
    private static func then(
        _ channel: any Channel, _ step: (any Channel) throws -> EventLoopFuture<Void>
    ) -> EventLoopFuture<any Channel> {
        do { return try step(channel).map { channel } } catch {
            channel.close(promise: nil)
            return channel.eventLoop.makeFailedFuture(error)
        }
    }
}
