internal import AsyncHTTPClient
internal import NIOCore
internal import NIOSSL

/// An `HTTPClient` that lives as long as a request or a response uses it.
final class ConnectionPool: Sendable {
    /// Throws to refuse the server's certificate.
    typealias Check = @Sendable (NIOSSLCertificate?) throws -> Void

    let client: HTTPClient
    /// Pools with the same settings, for hosts with names.
    let routes: HostRoutes

    /// - Parameters:
    ///   - addresses: the IP addresses to connect to, by host name.
    ///   - check: runs after each handshake, before a request is sent.
    init(
        _ tls: TLSConfiguration, connectTimeout: TimeAmount, addresses: [String: String] = [:],
        check: Check? = nil
    ) {
        routes = HostRoutes(connectTimeout: connectTimeout) {
            ConnectionPool(tls, connectTimeout: connectTimeout, addresses: $0, check: check)
        }
        var configuration = HTTPClient.Configuration()
        configuration.dnsOverride = addresses
        configuration.tlsConfiguration = tls
        configuration.httpVersion = tls.applicationProtocols == ["h2"] ? .automatic : .http1Only
        configuration.redirectConfiguration = .disallow
        configuration.timeout.connect = connectTimeout
        // The caller fails over to another member instead.
        configuration.connectionPool.retryConnectionEstablishment = false
        // Each watch holds a connection, and other requests must not wait for its end.
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 65_536
        // A server may close an older idle connection just as a write goes out on it.
        configuration.connectionPool.idleTimeout = .seconds(10)
        // AsyncHTTPClient has no other hook for new connections.
        configuration.http1_1ConnectionDebugInitializer = { channel in
            guard let check else { return Keepalive.enable(on: channel) }
            return channel.nioSSL_peerCertificate().flatMapThrowing(check)
                .flatMap { Keepalive.enable(on: channel) }
                .flatMapErrorThrowing { error in
                    channel.close(promise: nil)
                    throw error
                }
        }
        configuration.http2ConnectionDebugInitializer =
            configuration.http1_1ConnectionDebugInitializer
        client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    }

    deinit { client.shutdown { _ in } }
}
