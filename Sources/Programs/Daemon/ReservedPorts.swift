import Addresses
import Cluster
import Glibc
import Logging
import Monitoring
import NIOCore
import Platform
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
    private(set) var peers: [ReservedPort]
    private(set) var clients: [ReservedPort]
    let metrics: [ReservedPort]
    /// The ports that serve only gRPC. See `PortSettings.grpcURLs`.
    private(set) var grpc: [ReservedPort]
    /// The optional URLs that could not be bound.
    private(set) var closedURLs: [EndpointURL] = []

    /// - Parameters:
    ///   - clients: serves the connections of clients; nil for `loop`.
    ///   - patience: how long another process may still have a port while it ends.
    init(
        _ configuration: ServerConfiguration, isProxy: Bool, _ loop: any EventLoop,
        clients: (any EventLoopGroup)?, patience: Duration
    ) throws(StartError) {
        let deadline = ContinuousClock.now + patience
        let settings = configuration.ports
        func bind(
            _ ports: [[EndpointURL]], _ group: any EventLoopGroup,
            _ role: ReservedPort.Role = .clients
        ) throws(StartError) -> [ReservedPort] {
            try ports.map { urls throws(StartError) in
                try ReservedPort(
                    urls, group, role, reusesPort: settings.reusesPort, until: deadline)
            }
        }
        let (optionalPeer, optionalClient) = configuration.optionalURLs
        let peerURLs = configuration.listenPeerURLs.filter { $0 != optionalPeer }
        let clientURLs = configuration.listenClientURLs.filter {
            $0 != optionalClient || !settings.grpcURLs.isEmpty
        }
        let grpcURLs = settings.grpcURLs.filter { $0 != optionalClient }
        peers = isProxy ? [] : try bind(peerURLs.map { [$0] }, loop, .peers)
        self.clients = try bind(clientURLs.byAddress, clients ?? loop)
        grpc = isProxy ? [] : try bind(grpcURLs.byAddress, clients ?? loop)
        var metrics: [ReservedPort] = []
        for urls in settings.metricsURLs.byAddress where !isProxy {
            do throws(StartError) { metrics += try bind([urls], loop, .metrics) } catch {
                guard configuration.mode.isLenient else { throw error }
                let reason = error.notes.map(\.text).joined(separator: ". ")
                Daemon.write([.unusedSetting("a metrics port is not opened: \(reason)")])
            }
        }
        self.metrics = metrics
        // These come last, because a flag may give their number to another port.
        for case let url? in [isProxy ? nil : optionalPeer, optionalClient] {
            do throws(StartError) {
                if url == optionalPeer {
                    peers += try bind([[url]], loop, .peers)
                } else if settings.grpcURLs.isEmpty {
                    self.clients += try bind([[url]], clients ?? loop)
                } else if !isProxy {
                    grpc += try bind([[url]], clients ?? loop)
                }
            } catch {
                closedURLs.append(url)
                let reason = error.notes.first?.text ?? "\(url)"
                Daemon.write([.unusedSetting("a default port of etcd 2 is not opened: \(reason)")])
            }
        }
    }

    /// Returns when other processes can bind the ports that a proxy does not have.
    func releaseMemberPorts() {
        for port in peers + metrics + grpc { try? port.listener.close().wait() }
    }

    func releaseClients() {
        for port in clients { try? port.listener.close().wait() }
    }
}

/// A bound port. Its connections are not served before `serve`.
struct ReservedPort: Sendable {
    fileprivate enum Role { case clients, peers, metrics }

    let listener: Listener
    /// The port serves both HTTP and HTTPS. The listener has the `https` URL.
    private let isShared: Bool
    /// Connections are closed while it is empty.
    private let setup = ClosureSlot<Listener.Setup>()

    /// - Parameter urls: at least one, all with the same address.
    fileprivate init(
        _ urls: [EndpointURL], _ group: any EventLoopGroup, _ role: Role, reusesPort: Bool,
        until deadline: ContinuousClock.Instant
    ) throws(StartError) {
        let url = urls.first { $0.scheme == .https } ?? urls[0]
        isShared = urls.contains { $0.scheme != url.scheme }
        let reserve: DescriptorReserve = role == .clients ? .ofClientPort : .ofOtherPort
        let take: Listener.Setup = { [setup] channel in
            guard let setup = setup.closure, reserve.admits(channel) else {
                return channel.close(promise: nil)
            }
            try setup(channel)
        }
        while true {
            do {
                // The setup of `serve` adds TLS.
                listener = try Listener.bind(
                    url, on: group, isAccepting: role == .peers, reusesPort: reusesPort,
                    secure: { _ in }, setup: take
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

    /// As `serve`, with TLS where the URLs have it.
    ///
    /// - Parameter setup: is told whether the connection has TLS.
    func serve(
        secure: Listener.Setup?, _ setup: @escaping @Sendable (any Channel, Bool) throws -> Void
    ) throws {
        let isSecure = listener.url.scheme == .https
        let own = try listener.connectionSetup(secure: secure) { try setup($0, isSecure) }
        guard isShared else { return try serve(own) }
        let selector = SchemeSelector(plain: { try setup($0, false) }, secure: own)
        try serve { try selector.accept($0) }
    }

    /// The URLs with the port that was bound, for the log.
    var urls: [String] {
        let url = listener.url.description
        return (isShared ? [url.replacing("s://", with: "://", maxReplacements: 1)] : []) + [url]
    }
}

extension [EndpointURL] {
    /// Groups the URLs that need the same socket. Each URL with port 0 gets a port of its own.
    fileprivate var byAddress: [[EndpointURL]] {
        reduce(into: []) { groups, url in
            let index = groups.firstIndex { url.port != 0 && $0.first?.address == url.address }
            if let index { groups[index].append(url) } else { groups.append([url]) }
        }
    }
}

extension ServerConfiguration {
    /// The descriptors of connections that do not count as those of clients.
    var uncountedConnectionsMax: Int {
        let shared = (listenClientURLs + ports.grpcURLs + ports.metricsURLs).byAddress.count {
            $0.count > 1
        }
        return shared * SchemeSelector.undecidedMax
            + (ports.metricsURLs.isEmpty ? 0 : MetricsPort.connectionsMax)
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
