internal import Addresses
internal import ArgumentParser
internal import WebPage

/// Every setting, parsed into its type by swift-argument-parser.
///
/// The input is `FlagValues.canonicalArguments`: all settings, with defaults filled in and values
/// validated by `FlagTable`. Parsing can therefore only fail if the table and these properties
/// disagree, which a test detects. Empty texts are missing from the input, because the parser would
/// take `--name=` for a missing value. Text properties therefore have a default here.
struct ServerArguments: ParsableArguments {
    @Option var name: String = ""
    @Option var dataDir: String = ""
    @Option var walDir: String = ""
    @Option var snapshotCount: UInt64
    @Option var heartbeatInterval: Milliseconds
    @Option var electionTimeout: Milliseconds
    @Option var listenPeerUrls: URLList
    @Option var listenClientUrls: URLList
    @Option var maxSnapshots: UInt64
    @Option var maxWals: UInt64
    @Option var cors = AllowedOrigins.none
    @Option var listenMetricsUrls: URLList?
    @Option var listenClientHttpUrls: URLList?
    @Option var socketReusePort: Bool
    @Option var discoverySrvName: String = ""
    @Option var compatibility: String

    @Option var initialAdvertisePeerUrls: URLList
    @Option var initialCluster: String = ""
    @Option var initialClusterState: ClusterState
    @Option var initialClusterToken: String = ""
    @Option var advertiseClientUrls: URLList
    @Option var discovery: String = ""
    @Option var discoveryFallback: DiscoveryFallback
    @Option var discoveryProxy: String = ""
    @Option var discoverySrv: String = ""
    @Option var dnsServer: String = ""
    @Option var strictReconfigCheck: Bool

    @Option var proxy: ProxyMode
    @Option var proxyFailureWait: Milliseconds
    @Option var proxyRefreshInterval: Milliseconds
    @Option var proxyDialTimeout: Milliseconds
    @Option var proxyWriteTimeout: Milliseconds
    @Option var proxyReadTimeout: Milliseconds

    @Option var certFile: String = ""
    @Option var keyFile: String = ""
    @Option var clientCertAuth: Bool
    @Option var trustedCaFile: String = ""
    @Option var caFile: String = ""
    @Option var autoTls: Bool
    @Option var selfSignedCertValidity: UInt64
    @Option var authToken: String = ""
    @Option var authTokenTtl: UInt64
    @Option var bcryptCost: UInt64
    @Option var hostWhitelist: String = ""
    @Option var peerCertFile: String = ""
    @Option var peerKeyFile: String = ""
    @Option var peerClientCertAuth: Bool
    @Option var peerTrustedCaFile: String = ""
    @Option var peerCaFile: String = ""
    @Option var peerAutoTls: Bool
    @Option var peerClientCertFile: String = ""
    @Option var peerClientKeyFile: String = ""
    @Option var clientCrlFile: String = ""
    @Option var peerCrlFile: String = ""
    @Option var clientCertAllowedHostname: String = ""
    @Option var clientCertAllowedCn: String = ""
    @Option var peerCertAllowedHostname: String = ""
    @Option var peerCertAllowedCn: String = ""
    @Option var peerSkipClientSanVerification: Bool
    @Option var experimentalPeerSkipClientSanVerification: Bool
    @Option var tlsMinVersion: String = ""
    @Option var tlsMaxVersion: String = ""
    @Option var cipherSuites: String = ""

    @Option var enableV2: Bool
    @Option var enableV3: Bool
    @Option var enableGrpcGateway: Bool
    @Option var maxTxnOps: UInt64
    @Option var v2Deprecation: String = ""

    @Option var configFile: String = ""
    @Option var featureGates: String = ""
    @Option var initialElectionTickAdvance: Bool
    @Option var grpcKeepaliveMinTime: String = ""
    @Option var grpcKeepaliveInterval: String = ""
    @Option var grpcKeepaliveTimeout: String = ""
    @Option var maxConcurrentStreams: UInt64
    @Option var raftReadTimeout: String = ""
    @Option var raftWriteTimeout: String = ""
    @Option var autoCompactionRetention: String = ""
    @Option var autoCompactionMode: String = ""
    @Option var quotaBackendBytes: String = ""
    @Option var experimentalEnableLeaseCheckpoint: Bool
    @Option var maxLearners: UInt64
    @Option var experimentalMaxLearners: UInt64

    @Option var logLevel: String = ""
    @Option var logOutputs: String = ""
    @Option var logOutput: String = ""
    @Option var logger: String = ""
    @Option var logFormat: String = ""
    @Option var enableLogRotation: Bool
    @Option var logRotationConfigJson: String = ""
    @Option var debug: Bool
    @Option var logPackageLevels: String = ""
    @Option var forceNewCluster: Bool

    @Option var check: Bool
    @Option var historyEvents: UInt64
    @Option var historyBytes: UInt64
    @Option var maxRequestBytes: UInt64
    @Option var maxKeyBytes: UInt64
    @Option var maxConnections: UInt64
    @Option var clientThreads: UInt64
    @Option var maxWatchers: UInt64
    @Option var watchProgressNotifyInterval: String = ""
    @Option var experimentalWatchProgressNotifyInterval: String = ""
    @Option var maxMemoryBytes: UInt64
    @Option var ui: WebPage.Mode
    @Option var snapshotBytes: UInt64
    @Option var verifyEvery: UInt64
    @Option var scrubInterval: UInt64
    @Option var walArchive: String = ""
    @Option var rejoin: Bool

    @Option var tokenTtl: UInt64
    @Option var advertiseUrl: String = ""

    /// Parses `--name=value` words, one for every non-empty property. Traps if `FlagTable` has
    /// other settings.
    static func read(canonical words: [String]) -> ServerArguments {
        do {
            return try parse(words)
        } catch {
            preconditionFailure("FlagTable and ServerArguments disagree: \(message(for: error))")
        }
    }
}

/// A duration in milliseconds.
struct Milliseconds: ExpressibleByArgument {
    /// 100 years. Longer timeouts would overflow `Duration` in sums.
    static let maximum: UInt64 = 100 * 365 * 24 * 3600 * 1000

    let count: UInt64

    init?(argument: String) {
        guard let count = UInt64(argument) else { return nil }
        self.count = min(count, Self.maximum)
    }

    var duration: Duration { .milliseconds(Int64(count)) }

    /// The duration as a limit: nil, which is no limit, for zero.
    var limit: Duration? { count == 0 ? nil : duration }
}

/// Comma-separated URLs, sorted.
struct URLList: ExpressibleByArgument {
    let urls: [EndpointURL]

    init?(argument: String) {
        guard let urls = try? EndpointURL.list(argument) else { return nil }
        self.urls = urls
    }
}

extension AllowedOrigins: ExpressibleByArgument {
    package init?(argument: String) {
        guard let origins = try? AllowedOrigins(parsing: argument) else { return nil }
        self = origins
    }
}

extension ClusterState: ExpressibleByArgument {}
extension DiscoveryFallback: ExpressibleByArgument {}
extension ProxyMode: ExpressibleByArgument {}
extension WebPage.Mode: ExpressibleByArgument {}
