import Addresses
import Cluster
import Discovery
import Logging
import NIOCore
import NIOPosix
import ServerSettings
import Sockets
import TLS
import V3API

/// TLS of both ports, and the keys for tokens.
struct ServerSecurity: Sendable {
    private var client: PortSecurity?
    private var peer: PortSecurity?
    /// The client port's files, if a proxy without files for the peer port connects to members with
    /// them.
    private var lent: PortSecurity?
    private let protocolPolicy: TLSProtocolPolicy
    private let peerSource: SocketAddress?
    private(set) var authenticator = Authenticator()

    private init(_ configuration: ServerConfiguration) {
        protocolPolicy = TLSProtocolPolicy(configuration.tlsProtocol)
        peerSource = configuration.peerSourceAddress.flatMap {
            try? SocketAddress(ipAddress: $0, port: 0)
        }
    }

    /// The interval at which the files are checked for changes.
    private static let lookInterval = TimeAmount.seconds(3)

    private var all: [PortSecurity] {
        let isShared = lent === client
        return [client, peer, isShared ? nil : lent].compactMap { $0 }
    }

    var files: [TLSFiles] { all.map(\.files) }

    var isUsed: Bool { !all.isEmpty }

    /// Reads the certificate files, and makes those for `--auto-tls`. Adds problems to `findings`.
    /// Blocks.
    static func load(
        _ configuration: ServerConfiguration, _ machine: HostEnvironment,
        _ findings: inout ConfigurationProblems
    ) -> ServerSecurity {
        var security = ServerSecurity(configuration)
        do { security.authenticator = try .load(configuration) } catch {
            findings.faults.append(error)
        }
        let listening = configuration.urlsWithClientTLS
        let isLending =
            configuration.mayBeProxy && !configuration.peerTLS.isUsed
            && configuration.clientTLS.hasFiles
        let isSecure = listening.contains { $0.scheme == .https }
        if isSecure {
            security.client = port(
                .client, configuration, configuration.clientTLS, "advertise-client-urls",
                urls: (listening, configuration.advertisedClientURLs), machine, &findings,
                isLending: isLending)
        }
        let isProxy = configuration.proxy.mode != .off
        if isLending {
            security.lent =
                isProxy && !isSecure ? lent(configuration, &findings) : security.client
        }
        guard !isProxy || configuration.peerTLS.isUsed else { return security }
        let others = configuration.listenPeerURLs + configuration.initialCluster.urls
        if configuration.peerTLS.isUsed || others.contains(where: { $0.scheme == .https }) {
            security.peer = port(
                .peer, configuration, configuration.peerTLS, "initial-advertise-peer-urls",
                urls: (configuration.listenPeerURLs, configuration.advertisedPeerURLs), machine,
                &findings)
        }
        return security
    }

    /// Loads the client port's files for a proxy whose client port has no TLS.
    private static func lent(
        _ configuration: ServerConfiguration, _ findings: inout ConfigurationProblems
    ) -> PortSecurity? {
        let settings = configuration.clientTLS
        guard (settings.certificateFile == nil) == (settings.keyFile == nil) else { return nil }
        do throws(TLSErrors) {
            let files = TLSFiles(.client, settings, configuration, isLending: true)
            return try PortSecurity(files, logger: Logger(label: "etcdhttp"))
        } catch {
            findings.faults += error.list.map(fault)
            return nil
        }
    }

    private static func port(
        _ port: TLSFiles.Port, _ configuration: ServerConfiguration, _ settings: TLSSettings,
        _ flag: String, urls: (listening: [EndpointURL], advertised: [EndpointURL]),
        _ machine: HostEnvironment, _ findings: inout ConfigurationProblems, isLending: Bool = false
    ) -> PortSecurity? {
        // Problems of the flags have been reported.
        guard (settings.certificateFile == nil) == (settings.keyFile == nil) else { return nil }
        var files = TLSFiles(port, settings, configuration, isLending: isLending)
        let secure = urls.advertised.filter { $0.scheme == .https }
        do throws(TLSErrors) {
            if settings.isAutomatic, files.certificate == nil {
                // `--check` makes no files.
                guard !configuration.isCheckOnly else { return nil }
                files = try selfSigned(port, configuration, urls.advertised + urls.listening)
            }
            let label = port == .peer ? "rafthttp" : "etcdhttp"
            let security = try PortSecurity(files, logger: Logger(label: label))
            let found = security.findings(hosts: secure.map(\.host), urls: "--\(flag)")
            let isFirstStart = !machine.holdsMember(
                configuration.dataDirectory, configuration.walDirectory)
            let isPeerOfOthers =
                port == .peer && isFirstStart && configuration.initialCluster.members.count > 1
            for warning in found.warnings {
                // All other members would refuse it.
                if isPeerOfOthers, case .notForHosts = warning.code {
                    findings.faults.append(fault(warning))
                } else {
                    findings.warnings.append(
                        ConfigurationNote(.warning, "etcdmain", "\(warning)"))
                }
            }
            // Like etcd, a member starts with an expired certificate, because some clients may
            // accept it.
            if isFirstStart {
                findings.faults += found.faults.map(fault)
            } else {
                findings.warnings += found.faults.map {
                    ConfigurationNote(.error, "etcdmain", "\($0)")
                }
            }
            return security
        } catch {
            findings.faults += error.list.map(fault)
            return nil
        }
    }

    private static func fault(_ fault: TLSError) -> ConfigurationError {
        ConfigurationError(.start, fault.text, advice: fault.advice)
    }

    private static func selfSigned(
        _ port: TLSFiles.Port, _ configuration: ServerConfiguration, _ urls: [EndpointURL]
    ) throws(TLSErrors) -> TLSFiles {
        var hosts: [String] = []
        for url in urls where url.scheme == .https && !url.isUnspecifiedHost {
            if !hosts.contains(url.host) { hosts.append(url.host) }
        }
        if hosts.isEmpty { hosts = ["localhost", "127.0.0.1"] }
        let own = SelfSignedCertificate(
            port, dataDirectory: configuration.dataDirectory,
            yearsValid: configuration.selfSignedYears)
        if try own.prepare(hosts: hosts) {
            let (names, file) = (hosts.joined(separator: ", "), own.files.certificate ?? "")
            Logger(label: "etcdmain").notice(
                "generated a self-signed certificate for \(names): \(file)")
        }
        var files = own.files
        files.protocolPolicy = TLSProtocolPolicy(configuration.tlsProtocol)
        return files
    }

    // MARK: - Connections

    /// For the ports that have no routes over HTTP/2.
    var acceptClient: Listener.Setup? { clientSetup(prefersHTTP2: false) }

    func clientSetup(prefersHTTP2: Bool) -> Listener.Setup? {
        guard let client else { return nil }
        return { channel in try client.accept(channel, prefersHTTP2: prefersHTTP2) }
    }

    var transport: TransportSecurity {
        var transport = peerTLS
        transport.sourceAddress = peerSource
        return transport
    }

    private var peerTLS: TransportSecurity {
        guard let peer else { return TransportSecurity() }
        let accept: @Sendable (any Channel) throws -> Void = { channel in try peer.accept(channel) }
        let isShown = peer.files.certificate != nil
        return TransportSecurity(
            prepareServer: isShown ? accept : nil, prepareClient: Self.calling(peer))
    }

    private static func calling(_ security: PortSecurity) -> TransportSecurity.PrepareClient {
        { channel, url in try security.call(channel, host: url.host) }
    }

    /// Returns the TLS of a proxy's connections to members. As in etcd, it uses the files of the
    /// peer port. Without them it uses those of the client port, and without any files it has no
    /// certificate.
    func callsOfProxy() -> TransportSecurity {
        if let security = lent ?? peer {
            return TransportSecurity(prepareClient: Self.calling(security))
        }
        do throws(TLSErrors) {
            var files = TLSFiles(port: .peer)
            files.protocolPolicy = protocolPolicy
            let anybody = try PortSecurity(files, logger: Logger(label: "etcdmain"))
            return TransportSecurity(prepareClient: Self.calling(anybody))
        } catch {
            // Members with http URLs can be reached without it.
            return TransportSecurity(prepareClient: { _, _ in throw error })
        }
    }

    /// TLS of connections to servers that are not members. Reads this machine's certificate
    /// authorities for each connection, because there are few.
    static let publicCalls = TransportSecurity(prepareClient: { channel, url in
        let security = try PortSecurity(
            TLSFiles(port: .none), logger: Logger(label: Discovery.logLabel))
        return try security.call(channel, host: url.host)
    })

    // MARK: - New files

    /// Applies rules for callers that have changed since the files were read. Blocks.
    func admitCallers(as configuration: ServerConfiguration) throws(StartError) {
        for (port, settings) in [(client, configuration.clientTLS), (peer, configuration.peerTLS)] {
            guard let port, !port.files.isSelfSigned else { continue }
            do throws(TLSErrors) {
                try port.load { files in
                    files.requiresClientCertificate = settings.requiresClientCertificate
                    files.checksCallerAddress = configuration.checksCallerAddress(on: files.port)
                }
            } catch {
                throw StartError(notes: error.list.map(Self.fault).flatMap(\.notes))
            }
        }
    }

    func reload() {
        for security in all { security.reload() }
    }

    /// Loads the files again when they change.
    func watchFiles(on loop: any EventLoop) {
        guard isUsed else { return }
        let all = all
        loop.scheduleRepeatedAsyncTask(
            initialDelay: Self.lookInterval, delay: Self.lookInterval
        ) { _ in
            NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
                for security in all { security.reloadIfChanged() }
            }
        }
    }
}

extension TLSSettings {
    fileprivate var hasFiles: Bool { certificateFile != nil || !trustedCAFiles.isEmpty }
}
