import Addresses
import Cluster
import Discovery
import Logging
import NIOCore
import NIOPosix
import NameLookup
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
            found.discovered = try lookUp(domain, configuration, as: configuration.name)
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
    ///
    /// - Parameter isPatient: whether to wait for SRV records that are missing.
    static func peers(
        _ configuration: ServerConfiguration, isPatient: Bool = true
    ) throws(StartError) -> [EndpointURL] {
        switch configuration.bootstrap {
        case .cluster(let cluster): return cluster.urls
        case .dns(let domain):
            return try lookUp(domain, configuration, as: nil, isPatient: isPatient).urls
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

    /// - Parameter name: nil for a proxy.
    private static func lookUp(
        _ domain: String, _ configuration: ServerConfiguration, as name: String?,
        isPatient: Bool = true
    ) throws(StartError) -> InitialCluster {
        let (server, own) = (try dnsServer(configuration), configuration.advertisedPeerURLs)
        let wait = try nameWait(configuration, isPatient: isPatient)
        while true {
            let records = SRVDiscovery(
                domain: domain, suffix: configuration.dnsServiceSuffix, server: server)
            let hosts = wait.lookUp(records.hosts + (name == nil ? [] : own.hosts))
            do throws(SRVError) {
                let found = try records.cluster(name: name, advertised: own) { hosts.addresses[$0] }
                if wait.pauses(for: records.unanswered) { continue }
                write(found.notes)
                return found.cluster
            } catch {
                if wait.pauses(for: hosts.failures) { continue }
                if error.code == .noAnswer, wait.pauses(for: [error]) { continue }
                write(error.notes)
                throw StartError(notes: [
                    ConfigurationNote(
                        .critical, "etcdmain", "error setting up initial cluster: \(error)"),
                    ConfigurationNote(.info, "etcdmain", error.advice),
                ])
            }
        }
    }

    private static func write(_ notes: [DiscoveryNote]) {
        Daemon.write(
            notes.map { ConfigurationNote($0.level.noteLevel, Discovery.logLabel, $0.text) })
    }

    private static func dnsServer(
        _ configuration: ServerConfiguration
    ) throws(StartError) -> ResolverSettings? {
        guard let text = configuration.dnsServer else { return nil }
        guard let server = ResolverSettings(server: text, resolve: NameWait().address) else {
            throw StartError(
                "etcdmain",
                "--dns-server \(text) names no DNS server. Write it like 10.0.0.53 or 10.0.0.53:53")
        }
        return server
    }

    /// Looks up hosts for the checks of a first start, with the DNS server of `--discovery-srv`.
    static func nameWait(
        _ configuration: ServerConfiguration, isPatient: Bool = true
    ) throws(StartError) -> NameWait {
        let table = try dnsServer(configuration).map(HostTable.init(asking:))
        return NameWait(table ?? NameLookup.hosts, isPatient: isPatient)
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
            let client = DiscoveryClient(
                url, proxy: configuration.discoveryProxyURL, eventLoop: loop,
                security: ServerSecurity.publicCalls)
            let registrant = DiscoveryJoin.Registrant(
                name: configuration.name, urls: configuration.advertisedPeerURLs, url: url,
                mayResume: mayResume)
            // The record must not make the registration of a lost data dir look like this one's.
            return try StartError.catching { () throws(StorageError) in
                let outcome = try client.run(registrant) { () throws(StorageError) in
                    try directory.leaveRegistrationRecord(record)
                }
                if case .failed(.previouslyRegistered) = outcome, !mayResume {
                    try directory.removeRegistrationRecord()
                }
                return outcome
            }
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
        let found = NameWait().lookUp((own.urls.map(\.url) + [url.endpoint]).hosts)
        for note in own.warnings(about: url, resolve: { found.addresses[$0] }) {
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
