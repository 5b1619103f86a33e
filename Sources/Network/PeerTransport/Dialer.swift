package import Cluster
package import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// Opens TCP connections to members, all on one event loop.
package struct Dialer: Sendable {
    let eventLoop: any EventLoop
    let security: TransportSecurity
    /// The kernel closes a connection when sent bytes stay unacknowledged for this time.
    let silenceMax: TimeAmount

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
        let silenceMax = silenceMax
        let bootstrap = ClientBootstrap(group: eventLoop)
            .connectTimeout(timeout)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try SocketOptions.apply(to: channel, silenceMax: silenceMax)
                }
            }
        let place = proxy?.endpoint ?? url
        // As in Go, an empty host as in `http://:2380` is this machine.
        let host = place.host.isEmpty ? "127.0.0.1" : place.host
        // Skips the resolver for an address, which saves two changes of threads.
        let connection =
            if let address = try? SocketAddress(ipAddress: host, port: Int(place.port)) {
                bootstrap.connect(to: address)
            } else {
                bootstrap.connect(host: host, port: Int(place.port))
            }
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

/// Why a connection could not be made.
package enum DialError: Error, Equatable, CustomStringConvertible {
    case noTLS(EndpointURL)
    /// The HTTP proxy failed, not the member.
    case proxy(EndpointURL, problem: String)

    /// The system's words alone, for a log line. NIO's texts add descriptors and functions.
    package static func text(of error: any Error) -> String {
        switch error {
        case let error as IOError: ListenerError.text(of: error.errnoCode)
        case let error as NIOConnectionError: text(of: error)
        case ChannelError.connectTimeout(let time):
            "no connection within \(time.nanoseconds / 1_000_000) ms"
        default: "\(error)"
        }
    }

    private static func text(of error: NIOConnectionError) -> String {
        if let failure = error.connectionErrors.first { return text(of: failure.error) }
        return "no address found for \(error.host)"
    }

    package var description: String {
        switch self {
        case .noTLS(let url):
            "\(url) asks for TLS, which this member is not configured for: "
                + "set --peer-trusted-ca-file, --peer-cert-file and --peer-key-file"
        case .proxy(let url, let problem): "proxy \(url): \(problem)"
        }
    }
}

extension HTTPRequestHead {
    static func toPeer(
        _ method: HTTPMethod, _ path: String, at url: EndpointURL, headers: HTTPHeaders
    ) -> HTTPRequestHead {
        var all: HTTPHeaders = ["Host": url.hostAndPort, "User-Agent": "kvd"]
        all.add(contentsOf: headers)
        return HTTPRequestHead(version: .http1_1, method: method, uri: path, headers: all)
    }
}
