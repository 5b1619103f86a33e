import Addresses
import Cluster
import Discovery
import Logging
import NIOCore
import NIOPosix
import ServerSettings
import Sockets
import Storage
import StorageIO
import PeerTransport

/// Finds the members of a new cluster by flags, discovery or DNS.
///
/// Runs before the first log is written, and again if the first start did not complete it. Blocks.
/// With discovery, it waits until all members have registered.
enum FirstMembers {
    enum Found {
        /// The configuration with all members.
        case member(ServerConfiguration)
        /// With `--discovery-fallback proxy`, the cluster is full. Run a proxy for these peer URLs.
        case proxy(of: InitialCluster?)
    }

    static func find(
        _ configuration: ServerConfiguration, _ directory: DataDirectory<PosixStorage>
    ) throws(StartError) -> Found {
        guard configuration.discovered == nil else { return .member(configuration) }
        switch configuration.bootstrap {
        case .cluster: return .member(configuration)
        // A member that joins a running cluster must not register for a new one.
        case .discovery where configuration.initialClusterState == .existing:
            return .member(configuration)
        case .discovery: return try discover(configuration, directory)
        case .dns(let domain):
            var found = configuration
            found.discovered = try lookUp(domain, configuration, isProxy: false)
            return .member(found)
        }
    }

    /// Runs `body` with an event loop that ends with it.
    private static func withEventLoop<Result>(
        _ body: (any EventLoop) throws(StartError) -> Result
    ) throws(StartError) -> Result {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        defer { try? group.syncShutdownGracefully() }
        return try body(group.next())
    }

    /// Returns the peer URLs of a proxy's cluster. A proxy does not register with discovery.
    static func peers(
        _ configuration: ServerConfiguration
    ) throws(StartError) -> [EndpointURL] {
        switch configuration.bootstrap {
        case .cluster(let cluster): return cluster.urls
        case .dns(let domain): return try lookUp(domain, configuration, isProxy: true).urls
        case .discovery:
            guard let url = configuration.discoveryURL else {
                preconditionFailure("the flag has been checked")
            }
            let outcome = try withEventLoop { loop throws(StartError) in
                DiscoveryClient(
                    url, proxy: configuration.discoveryProxyURL, eventLoop: loop,
                    security: ServerSecurity.publicCalls
                ).run(nil)
            }
            switch outcome {
            case .complete(let cluster): return cluster.urls
            case .full(let cluster): return cluster?.urls ?? []
            case .failed(let fault): throw failure(fault, configuration, url)
            }
        }
    }

    // MARK: - DNS

    private static func lookUp(
        _ domain: String, _ configuration: ServerConfiguration, isProxy: Bool
    ) throws(StartError) -> InitialCluster {
        try withEventLoop { loop throws(StartError) in
            let server = try dnsServer(configuration)
            do throws(SRVError) {
                return try SRVDiscovery.run(
                    domain: domain, suffix: configuration.dnsServiceSuffix,
                    name: isProxy ? nil : configuration.name,
                    advertised: configuration.advertisedPeerURLs, server: server, eventLoop: loop)
            } catch {
                throw StartError(notes: [
                    ConfigurationNote(
                        .critical, "etcdmain", "error setting up initial cluster: \(error)"),
                    ConfigurationNote(.info, "etcdmain", error.advice),
                ])
            }
        }
    }

    private static func dnsServer(
        _ configuration: ServerConfiguration
    ) throws(StartError) -> ResolverSettings? {
        guard let text = configuration.dnsServer else { return nil }
        guard let server = ResolverSettings(server: text, resolve: HostResolver.system) else {
            throw StartError(
                "etcdmain",
                "--dns-server \(text) names no DNS server. Write it like 10.0.0.53 or 10.0.0.53:53")
        }
        return server
    }

    /// Looks up hosts for the checks of a first start, with the DNS server of `--discovery-srv`.
    static func resolver(
        _ configuration: ServerConfiguration
    ) throws(StartError) -> HostResolver.Resolve {
        guard let server = try dnsServer(configuration) else { return HostResolver.system }
        return { host in
            let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
            defer { try? group.syncShutdownGracefully() }
            return SRVDiscovery.resolve(server, eventLoop: group.next())(host)
        }
    }

    // MARK: - Discovery

    private static func discover(
        _ configuration: ServerConfiguration, _ directory: DataDirectory<PosixStorage>
    ) throws(StartError) -> Found {
        guard let url = configuration.discoveryURL else {
            preconditionFailure("the flag has been checked")
        }
        let record = url.description
        let mayResume = try StartError.catching { () throws(StorageError) in
            try directory.registrationRecord() == record
        }
        warnOfAddresses(configuration, url)
        let outcome = try withEventLoop { loop throws(StartError) in
            if !mayResume {
                // Written before the registration: see `RegistrationRecord`.
                try StartError.catching { () throws(StorageError) in
                    try directory.leaveRegistrationRecord(record)
                }
            }
            let client = DiscoveryClient(
                url, proxy: configuration.discoveryProxyURL, eventLoop: loop,
                security: ServerSecurity.publicCalls)
            return client.run(
                DiscoveryJoin.Registrant(
                    name: configuration.name, urls: configuration.advertisedPeerURLs, url: url,
                    mayResume: mayResume))
        }
        switch outcome {
        case .complete(let cluster):
            var found = configuration
            found.discovered = cluster
            return .member(found)
        case .full(let cluster) where configuration.discoveryFallback == .proxy:
            return .proxy(of: cluster)
        case .full: throw failure(.full, configuration, url)
        case .failed(let fault): throw failure(fault, configuration, url)
        }
    }

    private static func warnOfAddresses(_ configuration: ServerConfiguration, _ url: ServiceURL) {
        let own = OwnAddresses([
            ("advertise-client-urls", configuration.advertisedClientURLs),
            ("listen-client-urls", configuration.listenClientURLs),
            ("initial-advertise-peer-urls", configuration.advertisedPeerURLs),
            ("listen-peer-urls", configuration.listenPeerURLs),
        ])
        for note in own.warnings(about: url, resolve: HostResolver.system) {
            Logger(label: Discovery.logLabel).warning("\(note.text)")
        }
    }

    private static func failure(
        _ fault: DiscoveryError, _ configuration: ServerConfiguration, _ url: ServiceURL
    ) -> StartError {
        let notes = fault.notes(
            name: configuration.name, url: url, dataDirectory: configuration.dataDirectory)
        return StartError(
            notes: notes.map { ConfigurationNote($0.level.noteLevel, "etcdmain", $0.text) })
    }
}

extension DiscoveryNote.Level {
    fileprivate var noteLevel: ConfigurationNote.Level {
        switch self {
        case .error: .error
        case .warning: .warning
        case .notice: .notice
        case .info: .info
        }
    }
}
