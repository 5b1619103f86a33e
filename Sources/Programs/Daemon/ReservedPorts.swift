import Addresses
import Glibc
import Logging
import NIOCore
import ServerSettings
import Sockets
import StorageIO

/// This server's ports, bound before anything is written, and served after everything else has
/// started.
///
/// So a port that is in use is found before a file of the data dir changes or a discovery token is
/// used. Until the ports are served, clients wait in the system's queue, as with etcd. Connections
/// of peers are closed, because a member that starts at the same time does not need an answer to go
/// on.
struct ReservedPorts: Sendable {
    let peers: [ReservedPort]
    let clients: [ReservedPort]

    /// - Parameters:
    ///   - clients: serves the connections of clients; nil for `loop`.
    ///   - patience: how long another process may still have a port while it ends.
    init(
        _ configuration: ServerConfiguration, isProxy: Bool, _ loop: any EventLoop,
        clients: (any EventLoopGroup)?, patience: Duration
    ) throws(StartError) {
        let deadline = ContinuousClock.now + patience
        func bind(
            _ urls: [EndpointURL], _ group: any EventLoopGroup, holdsClients: Bool
        ) throws(StartError) -> [ReservedPort] {
            var ports: [ReservedPort] = []
            for url in urls {
                ports.append(
                    try ReservedPort(url, group, holdsClients: holdsClients, until: deadline))
            }
            return ports
        }
        peers = isProxy ? [] : try bind(configuration.listenPeerURLs, loop, holdsClients: false)
        self.clients = try bind(
            configuration.listenClientURLs, clients ?? loop, holdsClients: true)
    }

    /// Returns when other processes can bind the peer ports.
    func releasePeers() {
        for port in peers { try? port.listener.close().wait() }
    }

    func releaseClients() {
        for port in clients { try? port.listener.close().wait() }
    }
}

/// A bound port. Its connections are not served before `serve`.
struct ReservedPort: Sendable {
    let listener: Listener
    /// Connections are closed while it is empty.
    private let setup = ClosureSlot<Listener.Setup>()

    fileprivate init(
        _ url: EndpointURL, _ group: any EventLoopGroup, holdsClients: Bool,
        until deadline: ContinuousClock.Instant
    ) throws(StartError) {
        let take: Listener.Setup = { [setup] channel in
            guard let setup = setup.closure else { return channel.close(promise: nil) }
            try setup(channel)
        }
        while true {
            do {
                // The setup of `serve` adds TLS.
                listener = try Listener.bind(
                    url, on: group, isAccepting: !holdsClients, secure: { _ in }, setup: take
                ).wait()
                return
            } catch let error as ListenerError {
                guard case .bind(EADDRINUSE) = error.code, ContinuousClock.now < deadline else {
                    throw StartError(error)
                }
                StartupReservation.rest()
            } catch {
                throw StartError("etcdmain", "\(error)")
            }
        }
    }

    /// Accepts connections, beginning with those that wait.
    func serve(_ setup: @escaping Listener.Setup) throws {
        self.setup.set(setup)
        try listener.startAccepting().wait()
    }
}

extension StartError {
    init(_ error: ListenerError) {
        self.init(notes: [
            ConfigurationNote(.critical, "etcdmain", "\(error)"),
            ConfigurationNote(.info, "etcdmain", error.advice),
        ])
    }
}
