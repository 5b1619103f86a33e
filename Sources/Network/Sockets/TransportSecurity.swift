package import Addresses
package import NIOCore

/// Adds TLS handlers between the socket and HTTP. nil in a field means that there is no TLS.
package struct TransportSecurity: Sendable {
    /// Prepares an accepted connection. Runs on its event loop, before other handlers are added.
    package var prepareServer: (@Sendable (any Channel) throws -> Void)?
    /// Prepares an open connection to an `https` URL. The future succeeds after the handshake.
    package var prepareClient: PrepareClient?
    /// The address that connections come from, which a server may compare with the certificate. nil
    /// lets the routes decide.
    package var sourceAddress: SocketAddress?

    package typealias PrepareClient =
        @Sendable (any Channel, EndpointURL) throws -> EventLoopFuture<Void>

    package init(
        prepareServer: (@Sendable (any Channel) throws -> Void)? = nil,
        prepareClient: PrepareClient? = nil
    ) {
        self.prepareServer = prepareServer
        self.prepareClient = prepareClient
    }
}
