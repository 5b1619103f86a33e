internal import Cluster
internal import V2Store
internal import WebPage

/// Every flag of the server. Source: `reference/cli.md` §2.
///
/// A flag is a property under its name in camel case, and `FlagValues` has its value under the same
/// name. The help text lists the flags of each group in this order.
///
/// It is a class, because the compiler would generate code that copies each row of a struct.
final class FlagTable: Sendable {
    static let rows = FlagTable()

    static let all = Mirror(reflecting: rows).children.flatMap { name, row -> [FlagDefinition] in
        switch row {
        case let flag as any TypedFlag: [flag.definition]
        case let flag as FlagDefinition: [flag]
        case let flags as [FlagDefinition]: flags
        default: preconditionFailure("\(name ?? "") is no flag")
        }
    }

    /// Returns the flag with this name (without dashes), or nil.
    static func flag(_ name: String) -> FlagDefinition? { byName[name] }

    private static let byName = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })

    static let defaultName = "default"
    static let defaultInitialCluster =
        "default=http://localhost:2380,default=http://localhost:7001"
    static let defaultPeerURLs = "http://localhost:2380,http://localhost:7001"
    static let defaultClientURLs = "http://localhost:2379,http://localhost:4001"

    // MARK: Member

    let configFile = Flag(
        "config-file", .text, .member, since: "3.0",
        "A YAML file with the settings. It replaces etcd's other flags and variables.")
    let name = Flag("name", .text(default: FlagTable.defaultName), .member, "This member's name.")
    let dataDir = Flag(
        "data-dir", .text, .member,
        "Path to the data dir. Defaults to NAME.etcd in the working directory.")
    let walDir = Flag(
        "wal-dir", .optionalText, .member, since: "2.1",
        "Dedicated directory for the write-ahead log. By default it is inside data-dir.")
    let snapshotCount = Flag(
        "snapshot-count", .number(default: Defaults.snapshotEntryCount), .member,
        "Log entries after which a snapshot is taken, once the log has also grown by about the "
            + "size of the state; 0 means the default.")
    let heartbeatInterval = Flag(
        "heartbeat-interval", .number(default: 100), .member,
        "Milliseconds between a leader's heartbeats.")
    let electionTimeout = Flag(
        "election-timeout", .number(default: 1000), .member,
        "Milliseconds without a leader after which an election starts.")
    let listenPeerUrls = Flag(
        "listen-peer-urls", .urls(default: FlagTable.defaultPeerURLs), .member,
        "URLs to listen on for peer traffic.")
    let listenClientUrls = Flag(
        "listen-client-urls", .urls(default: FlagTable.defaultClientURLs), .member,
        "URLs to listen on for client traffic.")
    let maxSnapshots = Flag(
        "max-snapshots", .count(default: 5), .member, "Snapshot files to keep; 0 keeps all.")
    let maxWals = Flag(
        "max-wals", .count(default: 5), .member, "Log segments to keep; 0 keeps all.")
    let cors = Flag("cors", .origins, .member, "Origins allowed to call from browsers, or *.")

    // MARK: Clustering

    let initialAdvertisePeerUrls = Flag(
        "initial-advertise-peer-urls", .urls(default: FlagTable.defaultPeerURLs), .clustering,
        "This member's peer URLs to advertise to the rest of the cluster.")
    let initialCluster = Flag(
        "initial-cluster", .text(default: FlagTable.defaultInitialCluster), .clustering,
        "The initial members, NAME=URL,…; a name may be repeated.")
    let initialClusterState = Flag(
        "initial-cluster-state", .choice([ClusterState.new, .existing], default: .new), .clustering,
        "Whether the cluster is being formed or this member was added to a running one.")
    let initialClusterToken = Flag(
        "initial-cluster-token", .text(default: Cluster.defaultToken), .clustering,
        "Distinguishes clusters that are bootstrapped with the same URLs.")
    let advertiseClientUrls = Flag(
        "advertise-client-urls", .urls(default: FlagTable.defaultClientURLs), .clustering,
        "This member's client URLs to advertise to the public.")
    let discovery = Flag("discovery", .text, .clustering, "The discovery URL, its token included.")
    let discoveryFallback = Flag(
        "discovery-fallback", .choice([DiscoveryFallback.exit, .proxy], default: .proxy),
        .clustering, "What to do when the discovered cluster is already full.")
    let discoveryProxy = Flag(
        "discovery-proxy", .optionalText, .clustering,
        "HTTP proxy for traffic to the discovery service.")
    let discoverySrv = Flag(
        "discovery-srv", .text, .clustering, "A DNS domain whose SRV records name members.")
    let dnsServer = Flag(
        "dns-server", .optionalText, .clustering, since: "kvd 0.1",
        "HOST[:PORT] of the DNS server for SRV lookups. Overrides resolv.conf.")
    let strictReconfigCheck = Flag(
        "strict-reconfig-check", .boolean(default: true), .clustering, since: "2.2",
        "Rejects membership changes that would cause quorum loss (etcd: only if set).")

    // MARK: Proxy

    let proxy = Flag(
        "proxy", .choice([ProxyMode.off, .readOnly, .on], default: .off), .proxy,
        "Runs as a proxy of the cluster instead of as a member.")
    let proxyFailureWait = Flag(
        "proxy-failure-wait", .milliseconds(default: Defaults.proxyFailureWait), .proxy,
        since: "2.1", "Milliseconds before a failed endpoint is retried.")
    let proxyRefreshInterval = Flag(
        "proxy-refresh-interval", .milliseconds(default: Defaults.proxyRefreshInterval), .proxy,
        since: "2.1", "Milliseconds between refreshes of the endpoint list.")
    let proxyDialTimeout = Flag(
        "proxy-dial-timeout", .milliseconds(default: Defaults.proxyDialTimeout), .proxy,
        since: "2.1", "Timeout in milliseconds for connecting to an endpoint; 0 means no limit.")
    let proxyWriteTimeout = Flag(
        "proxy-write-timeout", .milliseconds(default: Defaults.proxyWriteTimeout), .proxy,
        since: "2.1", "Timeout in milliseconds for writing to an endpoint; 0 means no limit.")
    let proxyReadTimeout = Flag(
        "proxy-read-timeout", .milliseconds(default: .zero), .proxy, since: "2.1",
        "Timeout in milliseconds for an endpoint's response; 0 means no limit.")

    // MARK: Security

    let certFile = Flag(
        "cert-file", .optionalText, .security, "Certificate for the client port (PEM).")
    let keyFile = Flag("key-file", .optionalText, .security, "Private key for cert-file (PEM).")
    let clientCertAuth = Flag(
        "client-cert-auth", .boolean, .security, since: "2.1",
        "Requires clients to present a certificate signed by the trusted CA.")
    let trustedCaFile = Flag(
        "trusted-ca-file", .optionalText, .security, since: "2.1", "Trusted CA for clients (PEM).")
    let caFile = Flag(
        "ca-file", .optionalText, .security,
        "Deprecated: trusted-ca-file and client-cert-auth in one.")
    let autoTls = Flag(
        "auto-tls", .boolean, .security, since: "3.0",
        """
        Generates a self-signed certificate for the client port if none is set. It does not prove \
        the server's identity.
        """)
    let selfSignedCertValidity = Flag(
        "self-signed-cert-validity", .number(default: 1), .security, since: "3.4",
        "Validity in years of new auto-tls and peer-auto-tls certificates, 1 to 1000.")
    let hostWhitelist = Flag(
        "host-whitelist", .text, .security, since: "3.3",
        "Host names allowed in requests without TLS, to prevent DNS rebinding. Empty or * allows "
            + "any.")
    let peerCertFile = Flag(
        "peer-cert-file", .optionalText, .security, "Certificate for the peer port (PEM).")
    let peerKeyFile = Flag(
        "peer-key-file", .optionalText, .security, "Private key for peer-cert-file (PEM).")
    let peerClientCertAuth = Flag(
        "peer-client-cert-auth", .boolean, .security, since: "2.1",
        "Requires peers to present a certificate signed by the trusted CA.")
    let peerTrustedCaFile = Flag(
        "peer-trusted-ca-file", .optionalText, .security, since: "2.1",
        "Trusted CA for peers (PEM).")
    let peerCaFile = Flag(
        "peer-ca-file", .optionalText, .security,
        "Deprecated: peer-trusted-ca-file and peer-client-cert-auth in one.")
    let peerAutoTls = Flag(
        "peer-auto-tls", .boolean, .security, since: "3.0",
        "Like auto-tls, for the peer port. Other members' certificates are not verified.")
    let peerClientCertFile = Flag(
        "peer-client-cert-file", .optionalText, .security, since: "3.4",
        "Certificate for connections to other members (PEM). Defaults to peer-cert-file.")
    let peerClientKeyFile = Flag(
        "peer-client-key-file", .optionalText, .security, since: "3.4",
        "Private key for peer-client-cert-file (PEM).")
    let clientCrlFile = Flag(
        "client-crl-file", .optionalText, .security, since: "3.3",
        "Client certificate revocation list (PEM or DER).")
    let peerCrlFile = Flag(
        "peer-crl-file", .optionalText, .security, since: "3.3",
        "Peer certificate revocation list (PEM or DER).")
    let clientCertAllowedHostname = Flag(
        "client-cert-allowed-hostname", .list, .security, since: "3.4",
        "Accepts only clients whose certificate is for one of these hosts.")
    let clientCertAllowedCn = Flag(
        "client-cert-allowed-cn", .list, .security, since: "3.5",
        "Accepts only clients whose certificate has one of these common names. etcd has this in "
            + "its configuration file only.")
    let peerCertAllowedHostname = Flag(
        "peer-cert-allowed-hostname", .list, .security, since: "3.4",
        "Accepts only peers whose certificate is for one of these hosts.")
    let peerCertAllowedCn = Flag(
        "peer-cert-allowed-cn", .list, .security, since: "3.3",
        "Accepts only peers whose certificate has one of these common names.")
    let peerSkipClientSanVerification = Flag(
        "peer-skip-client-san-verification", .boolean, .security, since: "3.5",
        "Accepts peers whose certificate does not match their source address.")
    let experimentalPeerSkipClientSanVerification = Flag(
        "experimental-peer-skip-client-san-verification", .boolean, .security, since: "3.3",
        "The older name of peer-skip-client-san-verification.")
    let tlsMinVersion = Flag(
        "tls-min-version", .text(as: .tlsVersion, default: "TLS1.2"), .security, since: "3.4",
        "Minimum TLS version for clients and peers.")
    let tlsMaxVersion = Flag(
        "tls-max-version", .text(as: .tlsVersion), .security, since: "3.4",
        "Maximum TLS version for clients and peers.")
    let cipherSuites = Flag(
        "cipher-suites", .text(as: .cipherSuites), .security, since: "3.2",
        "TLS 1.2 cipher suites for clients and peers, named as in Go.")

    // MARK: Other flags of etcd 2

    let debug = Flag("debug", .boolean, .logging, since: "2.1", "Logs at level DEBUG.")
    let logPackageLevels = Flag(
        "log-package-levels", .text, .logging, since: "2.1",
        "Per-package log levels, such as etcdserver=DEBUG,raft=WARNING.")
    let forceNewCluster = Flag(
        "force-new-cluster", .boolean, .unsafe,
        "Restarts from this member's data as a one-member cluster. Removes all other members, "
            + "unless they form a quorum or the previous start also used this flag.")
    let enablePprof = FlagDefinition(
        "enable-pprof",
        .withoutEffect(isBoolean: true, why: "its pages profile Go programs; use perf for kvd"),
        .experimental, since: "2.3", "Without effect.")
    let version = Flag("version", .boolean, .information, "Prints versions and exits.")

    // MARK: Additions of kvd

    let check = Flag(
        "check", .boolean, .own, since: "kvd 0.1",
        "Checks the flags, environment and data dir, and exits with status 0 if they are valid.")
    let interface = Flag(
        "interface", .text, .own, since: "kvd 0.1",
        "The interface whose address replaces $private_ipv4 and $public_ipv4 in URLs if "
            + "COREOS_PRIVATE_IPV4 and COREOS_PUBLIC_IPV4 are not set. Defaults to the interface "
            + "of the default route.")
    let historyEvents = Flag(
        "history-events",
        .count(in: 1...UInt64(UInt32.max), default: Store.Options().historyEventsMax), .own,
        since: "kvd 0.1", "Events kept for watchers that reconnect (etcd keeps 1000).")
    let historyBytes = Flag(
        "history-bytes",
        .count(in: 1 << 16...UInt64(Int64.max), default: Store.Options().historyBytesMax), .own,
        since: "kvd 0.3", "Maximum memory for the event history, including values.")
    let maxRequestBytes = Flag(
        "max-request-bytes", .count(default: Defaults.formBytesMax), .own, since: "kvd 0.1",
        "Maximum request size. For v2 forms: 1 KiB to 128 MiB, and at least the default when kvd "
            + "replaces etcd 3. For v3 writes: at most 32 MiB, and 1.5 MiB if unset.")
    let maxKeyBytes = Flag(
        "max-key-bytes", .count(in: 1...1 << 16, default: Defaults.keyBytesMax), .own,
        since: "kvd 0.1", "Maximum size in bytes of a key that is written or watched.")
    let maxConnections = Flag(
        "max-connections", .limit(in: 0...1 << 20), .own, since: "kvd 0.1",
        "Maximum number of client connections; 0: as many as the open file limit allows.")
    let clientThreads = Flag(
        "client-threads", .limit(in: 0...64), .own, since: "kvd 0.2",
        "Threads that serve clients. With 1, the Raft thread also serves them. 0: the number of "
            + "processors minus one, and at least 1.")
    let maxWatchers = Flag(
        "max-watchers", .limit, .own, since: "kvd 0.1",
        "Maximum number of watches per API; 0: one per connection for v2, and a million for v3.")
    let maxMemoryBytes = Flag(
        "max-memory-bytes", .limit(in: 0...UInt64(Int64.max)), .own, since: "kvd 0.3",
        "The memory limit. At three quarters of it, writes that would grow the store are refused. "
            + "0: the limit of the cgroup, if it has one.")
    let maxTxnOps = Flag(
        "max-txn-ops", .count(in: 0...UInt64(Int64.max), default: Defaults.operationsMax), .etcd3,
        since: "3.3",
        "Maximum number of comparisons, and of operations per branch, in a v3 transaction.")
    /// Unlike in etcd, a configuration file does not change its default.
    let enableGrpcGateway = Flag(
        "enable-grpc-gateway", .boolean(default: true), .etcd3, since: "3.4",
        "Also serves the v3 API as JSON under /v3/. kvctl, KVClient and /ui/ need it for v3.")
    let ui = Flag(
        "ui", .choice([WebPage.Mode.off, .read, .write], default: .read), .own, since: "kvd 0.2",
        "Mode of the web page at /ui/: disabled, shows keys and members, or also edits keys.")
    let snapshotBytes = Flag(
        "snapshot-bytes",
        .count(in: 1 << 16...UInt64(Int64.max), default: Defaults.snapshotLogBytes), .own,
        since: "kvd 0.1",
        "Like snapshot-count, in bytes of log. The threshold reached first applies.")
    let verifyEvery = Flag(
        "verify-every", .number(default: Defaults.verifyEntryCount), .own, since: "kvd 0.1",
        "Log entries between comparisons of the members' content hashes; 0: never.")
    let scrubInterval = Flag(
        "scrub-interval", .secondsOrNever(default: 86_400), .own, since: "kvd 0.1",
        "Seconds between integrity checks of all closed files in the data dir; 0: never.")
    let walArchive = Flag(
        "wal-archive", .optionalText, .own, since: "kvd 0.1",
        "A directory for a continuous backup, from which any time or revision can be restored.")
    let walArchiveInterval = Flag(
        "wal-archive-interval", .duration(default: ArchiveSettings.defaultInterval), .own,
        since: "kvd 0.4", "How often new writes are archived.")
    let walArchiveRetention = Flag(
        "wal-archive-retention", .duration, .own, since: "kvd 0.4",
        "Retention period of the archive, such as 168h. If unset, no file is removed.")
    let walArchiveCommand = Flag(
        "wal-archive-command", .optionalText, .own, since: "kvd 0.4",
        "Command that copies each archive file off the machine. It runs without a shell: %p is the "
            + "file's path, and %f its name in the archive.")
    let auditLog = Flag(
        "audit-log", .optionalText, .own, since: "kvd 0.4",
        "File that records each change and refused request as a JSON line, without values.")
    let rejoin = Flag(
        "rejoin", .boolean, .own, since: "kvd 0.1",
        "Starts a member whose log is damaged. It keeps the intact entries, fetches the rest from "
            + "its peers, and does not vote until it has caught up.")
    let tokenTtl = Flag(
        "token-ttl", .secondsOrNever(default: 604_800), .service, since: "kvd 0.1",
        "Seconds after which a token expires unless its cluster is complete; 0: never.")
    let advertiseUrl = Flag(
        "advertise-url", .text, .service, since: "kvd 0.1",
        "Base URL of the tokens that /new returns. Defaults to the host in the request.")

    // MARK: etcd 0.4

    private let oldAddresses: [FlagDefinition] = [
        .init(
            "addr", .oldAddress(for: "advertise-client-urls"), .old,
            "IP:PORT; use advertise-client-urls."),
        .init(
            "bind-addr", .oldAddress(for: "listen-client-urls"), .old,
            "IP:PORT; use listen-client-urls."),
        .init(
            "peer-addr", .oldAddress(for: "initial-advertise-peer-urls"), .old,
            "IP:PORT; use initial-advertise-peer-urls."),
        .init(
            "peer-bind-addr", .oldAddress(for: "listen-peer-urls"), .old,
            "IP:PORT; use listen-peer-urls."),
    ]

    private let withdrawn: [FlagDefinition] = ["peers", "peers-file"].map { name in
        .init(name, .withdrawn, .old, since: "0.4", "Rejected; use initial-cluster.")
    }

    private let ignored: [FlagDefinition] = [
        "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force",
        "max-result-buffer", "max-retry-attempts", "peer-heartbeat-interval",
        "peer-election-timeout", "retry-interval", "snapshot", "v", "vv",
    ].map { name in
        .init(name, .ignored, .old, since: "0.4", "Ignored, with a warning.")
    }

    // MARK: etcd 3

    let enableV2 = Flag(
        "enable-v2", .boolean(default: true), .etcd3, since: "3.2",
        "Serves the keys, users, members and statistics of the v2 API. On an etcd 3 data dir with "
            + "v3 auth, the default is false. If unset, a v2 key space that was never used is "
            + "disabled while v3 auth is on.")
    let enableV3 = Flag(
        "enable-v3", .boolean(default: true), .own, since: "kvd 0.4",
        "Serves the v3 API. If unset, a v3 key space that was never used is disabled while v2 auth "
            + "is on, and a discovery service has no v3 API.")
    let v2Deprecation = Flag(
        "v2-deprecation", .text(default: "not-yet"), .etcd3, since: "3.5",
        "Each stage after not-yet implies enable-v2=false. No stage deletes v2 keys.")
    let featureGates = Flag(
        "feature-gates", .text(as: .syntax(.featureGates)), .etcd3, since: "3.6",
        "SetMemberLocalAddr=true connects to peers from the first advertised non-loopback peer "
            + "address. LeaseCheckpoint=true equals experimental-enable-lease-checkpoint. Other "
            + "gates log a warning.")
    let logLevel = Flag(
        "log-level", .text(as: .syntax(.logLevel), default: "info"), .logging, since: "3.4",
        "The lowest level that is logged: debug, info, warn, error, panic or fatal.")
    let logOutputs = Flag(
        "log-outputs", .list(default: "default"), .logging, since: "3.4",
        "Log destinations: stderr (the default), stdout, systemd/journal, or files.")
    let logOutput = Flag(
        "log-output", .list, .logging, since: "3.0", "The older name of log-outputs.")
    let logger = Flag(
        "logger", .text(as: .syntax(.word(["capnslog", "zap"]))), .logging, since: "3.4",
        "capnslog writes etcd 2's text format; zap uses log-format. Defaults to zap with "
            + "log-format, a file or systemd/journal, and to capnslog otherwise.")
    let logFormat = Flag(
        "log-format", .text(as: .syntax(.word(["json", "console"]))), .logging, since: "3.5",
        "Format of zap logs: JSON objects (the default), or columns for a console.")
    let enableLogRotation = Flag(
        "enable-log-rotation", .boolean, .logging, since: "3.5",
        "Enables rotation of the files in log-outputs.")
    let logRotationConfigJson = Flag(
        "log-rotation-config-json", .text(as: .syntax(.logRotation)), .logging, since: "3.5",
        "JSON with maxsize (MiB, 100), maxage (days), maxbackups, localtime and compress.")
    let initialElectionTickAdvance = Flag(
        "initial-election-tick-advance", .boolean(default: true), .clustering, since: "3.2",
        "Shortens the wait for the first election after a start.")
    let raftReadTimeout = Flag(
        "raft-read-timeout", .duration(default: .seconds(5)), .clustering, since: "3.5",
        "Idle timeout of a peer connection; at least 5s.")
    let raftWriteTimeout = Flag(
        "raft-write-timeout", .duration(default: .seconds(5)), .clustering, since: "3.5",
        "Same as raft-read-timeout; the longer of the two applies.")
    let grpcKeepaliveMinTime = Flag(
        "grpc-keepalive-min-time", .duration(default: Defaults.pingIntervalMin), .etcd3,
        since: "3.2",
        "Minimum interval between pings from a gRPC client without TLS; 0 means no limit."
    )
    let grpcKeepaliveInterval = Flag(
        "grpc-keepalive-interval", .duration(default: Defaults.keepaliveInterval), .etcd3,
        since: "3.2", "Idle time after which a gRPC client is pinged; 0 disables pings.")
    let grpcKeepaliveTimeout = Flag(
        "grpc-keepalive-timeout", .duration(default: Defaults.keepaliveTimeout), .etcd3,
        since: "3.2", "How long a gRPC client has to answer a ping before its connection is closed."
    )
    let maxConcurrentStreams = Flag(
        "max-concurrent-streams", .number(in: 0...UInt64(UInt32.max), default: UInt64(UInt32.max)),
        .etcd3, since: "3.4", "Maximum number of concurrent gRPC streams per connection.")
    let watchProgressNotifyInterval = Flag(
        "watch-progress-notify-interval", .duration(default: Defaults.progressInterval), .etcd3,
        since: "3.6",
        "Interval between progress notifications to an idle v3 watcher with progress_notify; at "
            + "least 100ms.")
    let experimentalWatchProgressNotifyInterval = Flag(
        "experimental-watch-progress-notify-interval", .duration, .etcd3, since: "3.4",
        "The older name of watch-progress-notify-interval.")
    let autoCompactionRetention = Flag(
        "auto-compaction-retention", .text(as: .syntax(.retention), default: "0"), .etcd3,
        since: "3.0",
        "The v3 history to retain: hours, a duration, or a number of revisions. 0 disables auto "
            + "compaction.")
    let autoCompactionMode = Flag(
        "auto-compaction-mode",
        .text(as: .syntax(.word(["periodic", "revision"])), default: "periodic"), .etcd3,
        since: "3.3", "Whether auto-compaction-retention is a time or revisions.")
    let quotaBackendBytes = Flag(
        "quota-backend-bytes", .text(as: .syntax(.integer), default: "0"), .etcd3, since: "3.0",
        "The size of v3 keys and history that raises the NOSPACE alarm. 0 means 2 GiB, and a "
            + "negative number no limit.")
    let experimentalEnableLeaseCheckpoint = Flag(
        "experimental-enable-lease-checkpoint", .boolean, .etcd3, since: "3.4",
        "Checkpoints the remaining TTL of long leases every 5 minutes, so that a leader change or "
            + "a restart does not reset it.")
    let maxLearners = Flag(
        "max-learners", .count(in: 0...1000, default: Defaults.learnersMax), .etcd3, since: "3.6",
        "Maximum number of learners that the v3 API allows at a time.")
    let experimentalMaxLearners = Flag(
        "experimental-max-learners", .count(in: 0...1000, default: Defaults.learnersMax), .etcd3,
        since: "3.5", "The former name of max-learners.")
    let corruptCheckTime = Flag(
        "corrupt-check-time", .duration, .etcd3, since: "3.6",
        "In a cluster with etcd members: how often all members' keys are compared, instead of "
            + "every minute. If set, a leader raises CORRUPT for an inconsistent etcd.")
    let experimentalCorruptCheckTime = Flag(
        "experimental-corrupt-check-time", .duration, .etcd3, since: "3.3",
        "The former name of corrupt-check-time.")
    private let inertFlags = FlagTable.refused + FlagTable.withoutEffect + FlagTable.superseded
    let authToken = Flag(
        "auth-token", .text(as: .syntax(.authToken), default: "simple"), .security, since: "3.2",
        "Type of v3 auth tokens: simple, or jwt with the options sign-method, priv-key, pub-key "
            + "and ttl.")
    let authTokenTtl = Flag(
        "auth-token-ttl", .number(in: 0...UInt64(Int64.max), default: 300), .security, since: "3.4",
        "Seconds of inactivity after which a simple token expires.")
    let bcryptCost = Flag(
        "bcrypt-cost", .number(in: 0...UInt64(Int64.max), default: 10), .security, since: "3.4",
        "The cost of new password hashes of v3 users, from 4 to 31. Each step doubles the time.")
    let listenMetricsUrls = Flag(
        "listen-metrics-urls", .urls, .member, since: "3.3",
        "Additional URLs that serve /metrics, /health, /livez and /readyz, but no keys.")
    let listenClientHttpUrls = Flag(
        "listen-client-http-urls", .urls, .member, since: "3.4",
        "URLs to listen on for HTTP clients. listen-client-urls then serve only gRPC.")
    let socketReusePort = Flag(
        "socket-reuse-port", .boolean, .member, since: "3.5",
        "Lets other processes bind the same ports (SO_REUSEPORT).")
    let discoverySrvName = Flag(
        "discovery-srv-name", .text, .clustering, since: "3.3",
        "Makes discovery-srv look for _etcd-server-ssl-NAME and _etcd-server-NAME.")
    let compatibility = Flag(
        "compatibility", .text(as: .choice(["auto", "etcd2", "etcd3"]), default: "auto"), .own,
        since: "kvd 0.3",
        "Response format of /version and /health. auto: etcd3 with a configuration file or once "
            + "the cluster holds v3 data; a new cluster reports its version immediately.")
}
