package import Addresses
internal import Glibc
package import NIOCore
internal import NIOPosix

/// Finds out whether a process listens at a URL. It only connects, so it needs no certificate and
/// no common protocol.
package struct PortProbe: Sendable {
    package enum Finding: Equatable, Sendable {
        case listening
        /// The host says that no process has the port, or hangs up unasked.
        case closed
        /// The host does not respond: it is down, or cut off.
        case silent
        /// The attempt has not left this machine, for this reason.
        case untried(String)
    }

    /// Never fails.
    package let result: EventLoopFuture<Finding>

    /// Starts to connect.
    ///
    /// - Parameter eventLoop: nil for one of the process's shared loops.
    package init(_ url: EndpointURL, timeout: Duration, on eventLoop: (any EventLoop)? = nil) {
        let limit = TimeAmount(min(timeout, .seconds(3600)))
        let dialer = Dialer(
            eventLoop: eventLoop ?? MultiThreadedEventLoopGroup.singleton.next(),
            security: TransportSecurity(), silenceMax: limit)
        result = dialer.open(url, timeout: limit).flatMap(Self.watch)
            .recover { Self.finding(after: $0, at: url) }
    }

    /// A server waits for a request. A forwarder with no process behind it, such as Docker's, hangs
    /// up by itself.
    @Sendable private static func watch(_ channel: any Channel) -> EventLoopFuture<Finding> {
        channel.eventLoop.scheduleTask(in: .seconds(1)) {
            defer { channel.close(promise: nil) }
            return channel.isActive ? Finding.listening : .closed
        }.futureResult
    }

    private static func finding(after error: any Error, at url: EndpointURL) -> Finding {
        if case ChannelError.connectTimeout = error { return .silent }
        if let attempts = (error as? NIOConnectionError)?.connectionErrors {
            // A machine without IPv6 cannot try all addresses of a name.
            let findings = attempts.map { finding(after: $0.error, at: url) }
            if let tried = [Finding.silent, .closed].first(where: findings.contains) {
                return tried
            }
        }
        switch (error as? IOError)?.errnoCode {
        case ECONNREFUSED: return .closed
        // A relative path depends on the server's working directory.
        case ENOENT where url.socketPath?.hasPrefix("/") == true: return .closed
        case ETIMEDOUT, EHOSTUNREACH, EHOSTDOWN: return .silent
        default: return .untried(DialError.text(of: error))
        }
    }
}
