package import NIOCore
package import NIOPosix

extension ClientBootstrap {
    /// Tries the addresses of a host as RFC 8305 says, without a lookup.
    package func connect(
        host: String, port: Int, at addresses: [SocketAddress], on loop: any EventLoop
    ) -> EventLoopFuture<any Channel> {
        resolver(KnownAddresses(addresses: addresses, loop: loop)).connect(host: host, port: port)
    }
}

private struct KnownAddresses: Resolver, Sendable {
    let addresses: [SocketAddress]
    let loop: any EventLoop

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        answer(.inet, port)
    }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        answer(.inet6, port)
    }

    func cancelQueries() {}

    /// The connector expects its answers after it has asked both questions.
    private func answer(
        _ family: NIOBSDSocket.ProtocolFamily, _ port: Int
    ) -> EventLoopFuture<[SocketAddress]> {
        loop.submit { addresses.filter { $0.protocol == family }.with(port: port) }
    }
}
