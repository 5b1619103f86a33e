package import Addresses
package import Cluster
package import WebPage

/// The settings of a server, validated and typed.
package struct ServerConfiguration: Equatable, Sendable {
    package var name: String
    /// Never empty. The default is `NAME.etcd` in the working directory.
    package var dataDirectory: String
    package var isDataDirectoryDefault: Bool
    /// nil for a directory inside the data dir.
    package var walDirectory: String?
    /// The log's directory.
    package var walPath: String { walDirectory ?? "\(dataDirectory)/member/wal" }
    /// Log entries between snapshots, at least 1.
    package var snapshotEntryCount: UInt64
    package var heartbeatInterval: Duration
    /// The value as given. Raft uses `electionTicks`.
    package var electionTimeout: Duration
    /// The election timeout in heartbeats, rounded down, at least 5.
    package var electionTicks: Int
    package var listenPeerURLs: [EndpointURL]
    /// The URLs that serve the HTTP API.
    package var listenClientURLs: [EndpointURL]
    package var ports = PortSettings()
    /// The start adds what the data dir and the cluster know.
    package var mode = EtcdMode() {
        didSet {
            clientTLS.isCertificateDemandedByCA = mode.followsEtcd3
            peerTLS.isCertificateDemandedByCA = mode.followsEtcd3
        }
    }
    package var keySpace: KeySpaceSettings
    /// `--discovery-srv-name`, or empty.
    package var dnsServiceSuffix: String
    /// The number of snapshot files to keep, or 0 for all.
    package var snapshotFilesMax: Int
    /// The number of log segments to keep, or 0 for all.
    package var walFilesMax: Int
    package var allowedOrigins: AllowedOrigins
    /// `--host-whitelist`. Empty to allow any host name.
    package var hostNames: Set<String>
    /// The number of events kept for late watchers.
    package var historyEventsCount: Int
    package var historyBytesMax: Int
    /// `--enable-v2` and `--v2-deprecation`
    package var servesV2: Bool
    /// `--enable-v3`
    package var servesV3: Bool
    package var v3Limits: V3Limits
    /// `--enable-grpc-gateway`
    package var servesGateway: Bool
    /// `--max-request-bytes` as given. The limit is `formBytesMax`.
    package var requestBytesMax: Int
    package var keyBytesMax: Int
    /// nil for as many as the limit of open files allows.
    package var connectionsMax: Int?
    /// With 1, the engine's thread serves clients. nil for as many as suit the processors.
    package var clientThreads: Int?
    package var watchersMax: Int?
    /// nil for the limit of the cgroup.
    package var memoryBytesMax: Int?
    /// `--ui`
    package var webPage: WebPage.Mode
    /// Bytes of log that trigger a snapshot, regardless of the number of entries.
    package var snapshotLogBytes: Int
    /// Entries between comparisons of content hashes, or 0 for none.
    package var verifyEntryCount: UInt64
    /// nil to disable scrubbing.
    package var scrubInterval: Duration?
    package var archive: ArchiveSettings?
    package var auditLogPath: String?
    package var rejoins: Bool

    package var advertisedPeerURLs: [EndpointURL]
    package var advertisedClientURLs: [EndpointURL]
    package var bootstrap: BootstrapSource
    package var initialClusterState: ClusterState
    package var initialClusterToken: String
    /// The initial members that discovery or DNS has found, or nil so far.
    package var discovered: InitialCluster?
    package var discoveryFallback: DiscoveryFallback
    package var discoveryProxy: String?
    /// `HOST[:PORT]`, or nil for the system's DNS servers.
    package var dnsServer: String?
    package var refusesUnsafeReconfiguration: Bool
    package var forcesNewCluster: Bool

    /// nil for an ordinary member.
    package var discoveryService: DiscoveryServiceSettings?
    package var proxy: ProxySettings
    package var clientTLS: TLSSettings
    package var peerTLS: TLSSettings
    package var tlsProtocol: TLSProtocolSettings
    package var selfSignedYears: Int
    package var tokens: TokenSettings
    var skipsPeerAddressCheck: Bool

    /// The IP address that calls to peers come from, or nil to let the routes decide.
    package var peerSourceAddress: String?
    package var raftTuning: RaftTuning
    package var grpcTuning: GRPCTuning
    package var log: LogSettings
    package var isDebugLogging: Bool
    /// `--log-package-levels` as given, possibly empty. Not validated, because etcd only warns.
    package var logPackageLevels: String

    /// `--check`: report problems and exit.
    package var isCheckOnly: Bool

    /// The path of `--config-file`, or nil.
    package var configurationFile: String? { filePlaces?.path }
    var filePlaces: FilePlaces?
    /// Names of the flags that were set on the command line, in the environment or in the file.
    package var setFlags: Set<String>
    /// The variables of the flags that the environment set.
    package var settingVariables: [String: String]
    /// The variables of `AddressPlaceholders` without a value on this machine.
    package var emptyAddressVariables: [String] = []
    /// This machine's address, if known, for suggested settings.
    package var exampleAddress = "THIS-HOST"
    /// Log lines from reading flags and environment, which come first in the log.
    package var notes: [ConfigurationNote]
}

package enum BootstrapSource: Equatable, Sendable {
    case cluster(InitialCluster)
    /// The discovery URL with its token.
    case discovery(String)
    /// The DNS domain.
    case dns(String)
}

package enum ClusterState: String, Sendable {
    case new
    case existing
}

package enum DiscoveryFallback: String, Sendable {
    case exit
    case proxy
}

package enum ProxyMode: String, Sendable {
    case off
    case readOnly = "readonly"
    case on
}

package struct ProxySettings: Equatable, Sendable {
    package var mode: ProxyMode
    /// How long a failed endpoint is skipped.
    package var failureWait: Duration
    package var refreshInterval: Duration
    /// nil for no limit.
    package var dialTimeout: Duration?
    /// nil for no limit.
    package var writeTimeout: Duration?
    /// nil for no limit.
    package var readTimeout: Duration?
}

/// The certificate files of one port. Those that are not configured are nil.
package struct TLSSettings: Equatable, Sendable {
    package var certificateFile: String?
    package var keyFile: String?
    /// `trusted-ca-file` and the deprecated `ca-file`.
    package var trustedCAFiles: [String]
    /// `client-cert-auth`, or the deprecated `ca-file`.
    package let isCertificateDemandedByFlag: Bool
    /// `auto-tls`. Configured certificate files take precedence.
    package var isAutomatic: Bool
    /// The certificate for outgoing connections, or nil to use `certificateFile`.
    package var callingCertificateFile: String?
    package var callingKeyFile: String?
    package var revocationListFile: String?
    /// Empty to allow any.
    package var allowedCommonNames: [String] = []
    /// Empty to allow any.
    package var allowedHosts: [String] = []
    /// The rule of etcd 3.4 and later.
    var isCertificateDemandedByCA = false

    package var requiresClientCertificate: Bool {
        isCertificateDemandedByFlag || (isCertificateDemandedByCA && !trustedCAFiles.isEmpty)
    }

    /// Whether any TLS flag of this port is set.
    package var isUsed: Bool {
        certificateFile != nil || keyFile != nil || !trustedCAFiles.isEmpty
            || requiresClientCertificate || isAutomatic || callingCertificateFile != nil
    }
}
