internal import Cluster
internal import V2Store
internal import WebPage

/// Every flag of the server. Source: `reference/cli.md` §2.
///
/// A flag is a property under its name in camel case, and `FlagValues` has its value under the same
/// name. The help text lists the flags of each group in this order.
struct FlagTable: Sendable {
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
    let name = Flag("name", .text(default: Self.defaultName), .member, "This member's name.")
    let dataDir = Flag(
        "data-dir", .text, .member,
        "Where its data is kept. Without it: NAME.etcd in the working directory.")
    let walDir = Flag(
        "wal-dir", .optionalText, .member, since: "2.1",
        "A directory of its own for the write-ahead log. Without it: inside data-dir.")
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
        "listen-peer-urls", .urls(default: Self.defaultPeerURLs), .member,
        "Where to listen for other members.")
    let listenClientUrls = Flag(
        "listen-client-urls", .urls(default: Self.defaultClientURLs), .member,
        "Where to listen for clients.")
    let maxSnapshots = Flag(
        "max-snapshots", .count(default: 5), .member, "Snapshot files to keep; 0 keeps all.")
    let maxWals = Flag(
        "max-wals", .count(default: 5), .member, "Log segments to keep; 0 keeps all.")
    let cors = Flag("cors", .origins, .member, "Origins allowed to call from browsers, or *.")

    // MARK: Clustering

    let initialAdvertisePeerUrls = Flag(
        "initial-advertise-peer-urls", .urls(default: Self.defaultPeerURLs), .clustering,
        "The peer URLs that the other members reach this one by.")
    let initialCluster = Flag(
        "initial-cluster", .text(default: Self.defaultInitialCluster), .clustering,
        "The first members, NAME=URL,…; a name may come several times.")
    let initialClusterState = Flag(
        "initial-cluster-state", .choice([ClusterState.new, .existing], default: .new), .clustering,
        "Whether the cluster is being formed or this member was added to a running one.")
    let initialClusterToken = Flag(
        "initial-cluster-token", .text(default: Cluster.defaultToken), .clustering,
        "Keeps clusters apart that are formed with the same URLs.")
    let advertiseClientUrls = Flag(
        "advertise-client-urls", .urls(default: Self.defaultClientURLs), .clustering,
        "The client URLs that the rest of the world reaches this member by.")
    let discovery = Flag("discovery", .text, .clustering, "The discovery URL, its token included.")
    let discoveryFallback = Flag(
        "discovery-fallback", .choice([DiscoveryFallback.exit, .proxy], default: .proxy),
        .clustering, "What to do when the discovered cluster is already full.")
    let discoveryProxy = Flag(
        "discovery-proxy", .optionalText, .clustering, "An HTTP proxy on the way to discovery.")
    let discoverySrv = Flag(
        "discovery-srv", .text, .clustering, "A DNS domain whose SRV records name members.")
    let dnsServer = Flag(
        "dns-server", .optionalText, .clustering, since: "kvd 0.1",
        "HOST[:PORT] of the DNS server to ask for them, instead of those of resolv.conf.")
    let strictReconfigCheck = Flag(
        "strict-reconfig-check", .boolean(default: true), .clustering, since: "2.2",
        "Refuses changes of the membership that would cost the quorum (etcd: only if set).")

    // MARK: Proxy

    let proxy = Flag(
        "proxy", .choice([ProxyMode.off, .readOnly, .on], default: .off), .proxy,
        "Runs as a proxy of the cluster instead of as a member.")
    let proxyFailureWait = Flag(
        "proxy-failure-wait", .milliseconds(default: Defaults.proxyFailureWait), .proxy,
        since: "2.1", "Milliseconds for which a failed endpoint is left alone.")
    let proxyRefreshInterval = Flag(
        "proxy-refresh-interval", .milliseconds(default: Defaults.proxyRefreshInterval), .proxy,
        since: "2.1", "Milliseconds between refreshes of the endpoint list.")
    let proxyDialTimeout = Flag(
        "proxy-dial-timeout", .milliseconds(default: Defaults.proxyDialTimeout), .proxy,
        since: "2.1", "Milliseconds that connecting to an endpoint may take; 0 means no limit.")
    let proxyWriteTimeout = Flag(
        "proxy-write-timeout", .milliseconds(default: Defaults.proxyWriteTimeout), .proxy,
        since: "2.1", "Milliseconds that writing to an endpoint may take; 0 means no limit.")
    let proxyReadTimeout = Flag(
        "proxy-read-timeout", .milliseconds(default: .zero), .proxy, since: "2.1",
        "Milliseconds that an endpoint's answer may take; 0 means no limit.")

    // MARK: Security

    let certFile = Flag(
        "cert-file", .optionalText, .security, "Certificate for the client port (PEM).")
    let keyFile = Flag("key-file", .optionalText, .security, "Its private key (PEM).")
    let clientCertAuth = Flag(
        "client-cert-auth", .boolean, .security, since: "2.1",
        "Takes only clients with a certificate of the trusted CA.")
    let trustedCaFile = Flag(
        "trusted-ca-file", .optionalText, .security, since: "2.1", "The CA of clients (PEM).")
    let caFile = Flag(
        "ca-file", .optionalText, .security,
        "Deprecated: trusted-ca-file and client-cert-auth in one.")
    let autoTls = Flag(
        "auto-tls", .boolean, .security, since: "3.0",
        "Makes a certificate for the client port where none is given. It proves nothing.")
    let selfSignedCertValidity = Flag(
        "self-signed-cert-validity", .number(default: 1), .security, since: "3.4",
        "Years for which a new certificate of auto-tls or peer-auto-tls is valid, 1 to 1000.")
    let hostWhitelist = Flag(
        "host-whitelist", .text, .security, since: "3.3",
        "Host names that requests without TLS may name; none or *: any. "
            + "Against DNS rebinding.")
    let peerCertFile = Flag(
        "peer-cert-file", .optionalText, .security, "Certificate for the peer port (PEM).")
    let peerKeyFile = Flag("peer-key-file", .optionalText, .security, "Its private key (PEM).")
    let peerClientCertAuth = Flag(
        "peer-client-cert-auth", .boolean, .security, since: "2.1",
        "Takes only peers with a certificate of the trusted CA.")
    let peerTrustedCaFile = Flag(
        "peer-trusted-ca-file", .optionalText, .security, since: "2.1", "The CA of peers (PEM).")
    let peerCaFile = Flag(
        "peer-ca-file", .optionalText, .security,
        "Deprecated: peer-trusted-ca-file and peer-client-cert-auth in one.")
    let peerAutoTls = Flag(
        "peer-auto-tls", .boolean, .security, since: "3.0",
        "As auto-tls, for the peer port; certificates of other members are not verified then.")
    let peerClientCertFile = Flag(
        "peer-client-cert-file", .optionalText, .security, since: "3.4",
        "Certificate for calls to other members (PEM). Without it: peer-cert-file.")
    let peerClientKeyFile = Flag(
        "peer-client-key-file", .optionalText, .security, since: "3.4", "Its private key (PEM).")
    let clientCrlFile = Flag(
        "client-crl-file", .optionalText, .security, since: "3.3",
        "Revoked certificates of clients (PEM or DER).")
    let peerCrlFile = Flag(
        "peer-crl-file", .optionalText, .security, since: "3.3",
        "Revoked certificates of peers (PEM or DER).")
    let clientCertAllowedHostname = Flag(
        "client-cert-allowed-hostname", .list, .security, since: "3.4",
        "Takes only clients whose certificate is for one of these hosts.")
    let clientCertAllowedCn = Flag(
        "client-cert-allowed-cn", .list, .security, since: "3.5",
        "Takes only clients whose certificate has one of these common names. etcd has this "
            + "in its configuration file only.")
    let peerCertAllowedHostname = Flag(
        "peer-cert-allowed-hostname", .list, .security, since: "3.4",
        "Takes only peers whose certificate is for one of these hosts.")
    let peerCertAllowedCn = Flag(
        "peer-cert-allowed-cn", .list, .security, since: "3.3",
        "Takes only peers whose certificate has one of these common names.")
    let peerSkipClientSanVerification = Flag(
        "peer-skip-client-san-verification", .boolean, .security, since: "3.5",
        "Takes peers whose certificate is not for the address they call from.")
    let experimentalPeerSkipClientSanVerification = Flag(
        "experimental-peer-skip-client-san-verification", .boolean, .security, since: "3.3",
        "The older name of peer-skip-client-san-verification.")
    let tlsMinVersion = Flag(
        "tls-min-version", .text(as: .tlsVersion, default: "TLS1.2"), .security, since: "3.4",
        "The oldest TLS version of both ports.")
    let tlsMaxVersion = Flag(
        "tls-max-version", .text(as: .tlsVersion), .security, since: "3.4",
        "The newest TLS version of both ports.")
    let cipherSuites = Flag(
        "cipher-suites", .text(as: .cipherSuites), .security, since: "3.2",
        "The cipher suites of both ports for TLS 1.2, by Go's names.")

    // MARK: Other flags of etcd 2

    let debug = Flag("debug", .boolean, .logging, since: "2.1", "Logs at level DEBUG.")
    let logPackageLevels = Flag(
        "log-package-levels", .text, .logging, since: "2.1",
        "Levels of single packages, such as etcdserver=DEBUG,raft=WARNING.")
    let forceNewCluster = Flag(
        "force-new-cluster", .boolean, .unsafe,
        "Restarts from this member's data as a cluster of one. Drops all other members, "
            + "unless they make a quorum or the last start had this flag, too.")
    let enablePprof = FlagDefinition(
        "enable-pprof",
        .withoutEffect(isBoolean: true, why: "its pages profile Go programs; use perf for kvd"),
        .experimental, since: "2.3", "Without effect.")
    let version = Flag("version", .boolean, .information, "Prints versions and exits.")

    // MARK: Additions of kvd

    let check = Flag(
        "check", .boolean, .own, since: "kvd 0.1",
        "Says what is wrong with flags, environment and data dir, and exits: 0 if nothing is.")
    let interface = Flag(
        "interface", .text, .own, since: "kvd 0.1",
        "The interface whose address $private_ipv4 and $public_ipv4 stand for, in URLs, where "
            + "COREOS_PRIVATE_IPV4 and COREOS_PUBLIC_IPV4 are not set. Without it: the one "
            + "that the default route leaves by.")
    let historyEvents = Flag(
        "history-events",
        .count(in: 1...UInt64(UInt32.max), default: Store.Options().historyEventsMax), .own,
        since: "kvd 0.1", "Events kept for watchers that come back late (etcd keeps 1000).")
    let historyBytes = Flag(
        "history-bytes",
        .count(in: 1 << 16...UInt64(Int64.max), default: Store.Options().historyBytesMax), .own,
        since: "kvd 0.3", "The most memory for these events, with their values.")
    let maxRequestBytes = Flag(
        "max-request-bytes", .count(default: Defaults.formBytesMax), .own, since: "kvd 0.1",
        "The largest request. For a form of v2: 1 KiB to 128 MiB, and at least the default in "
            + "the place of an etcd 3. For a write of v3: at most 32 MiB, and 1.5 MiB if it is "
            + "not set.")
    let maxKeyBytes = Flag(
        "max-key-bytes", .count(in: 1...1 << 16, default: Defaults.keyBytesMax), .own,
        since: "kvd 0.1", "The most bytes of a key that is written or watched.")
    let maxConnections = Flag(
        "max-connections", .limit(in: 0...1 << 20), .own, since: "kvd 0.1",
        "Client connections at a time; 0: as many as the limit of open files allows.")
    let clientThreads = Flag(
        "client-threads", .limit(in: 0...64), .own, since: "kvd 0.2",
        "Threads that serve clients. With 1, the thread that runs Raft serves them, too. 0: 1 "
            + "on up to two processors, and one less than the processors on others.")
    let maxWatchers = Flag(
        "max-watchers", .limit, .own, since: "kvd 0.1",
        "Watches at a time, of v2 and of v3 each; 0: one for each v2 connection, "
            + "and a million of v3.")
    let maxMemoryBytes = Flag(
        "max-memory-bytes", .limit(in: 0...UInt64(Int64.max)), .own, since: "kvd 0.3",
        "The memory limit. At three quarters of it, writes that would grow the store are refused. "
            + "0: the limit of the cgroup, if it has one.")
    let maxTxnOps = Flag(
        "max-txn-ops", .count(in: 0...UInt64(Int64.max), default: Defaults.operationsMax), .etcd3,
        since: "3.3", "The most comparisons, and operations in a branch, of a v3 transaction.")
    /// Unlike in etcd, a configuration file does not change its default.
    let enableGrpcGateway = Flag(
        "enable-grpc-gateway", .boolean(default: true), .etcd3, since: "3.4",
        "Serves the v3 API as JSON under /v3/ too. kvctl, KVClient and the page need it for v3.")
    let ui = Flag(
        "ui", .choice([WebPage.Mode.off, .read, .write], default: .read), .own, since: "kvd 0.2",
        "The page /ui/: none, one that shows keys and members, or one that also changes keys.")
    let snapshotBytes = Flag(
        "snapshot-bytes",
        .count(in: 1 << 16...UInt64(Int64.max), default: Defaults.snapshotLogBytes), .own,
        since: "kvd 0.1",
        "Bytes of log that count like snapshot-count entries, whichever comes first.")
    let verifyEvery = Flag(
        "verify-every", .number(default: Defaults.verifyEntryCount), .own, since: "kvd 0.1",
        "Log entries between comparisons of the members' content hashes; 0: never.")
    let scrubInterval = Flag(
        "scrub-interval", .secondsOrNever(default: 86_400), .own, since: "kvd 0.1",
        "Seconds between re-readings of all closed files of the data dir; 0: never.")
    let walArchive = Flag(
        "wal-archive", .optionalText, .own, since: "kvd 0.1",
        "A directory for a continuous backup, from which any time or revision can be restored.")
    let walArchiveInterval = Flag(
        "wal-archive-interval", .duration(default: ArchiveSettings.defaultInterval), .own,
        since: "kvd 0.4", "How often new writes are added to it.")
    let walArchiveRetention = Flag(
        "wal-archive-retention", .duration, .own, since: "kvd 0.4",
        "How far back it reaches, such as 168h. Without it, no file is removed.")
    let walArchiveCommand = Flag(
        "wal-archive-command", .optionalText, .own, since: "kvd 0.4",
        "Copies each of its files off the machine, without a shell: %p is the file's path, and %f "
            + "its name in the archive.")
    let auditLog = Flag(
        "audit-log", .optionalText, .own, since: "kvd 0.4",
        "A file that gets a line of JSON for each change and each refusal, without values.")
    let rejoin = Flag(
        "rejoin", .boolean, .own, since: "kvd 0.1",
        "Starts a member whose log is damaged: what is intact is kept, the rest fetched from "
            + "its peers. It does not vote before it has everything.")
    let tokenTtl = Flag(
        "token-ttl", .secondsOrNever(default: 604_800), .service, since: "kvd 0.1",
        "Seconds after which a token is forgotten unless its cluster is complete; 0: never.")
    let advertiseUrl = Flag(
        "advertise-url", .text, .service, since: "kvd 0.1",
        "What stands before the token in an answer to /new. Without it: the host that the "
            + "client asked.")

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
        .init(name, .withdrawn, .old, since: "0.4", "An error; use initial-cluster.")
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
        "Serves the keys, users, members and statistics of the v2 API. On the data dir of an "
            + "etcd 3 with v3 auth, the default is false. If it is not set, v2 keys that were "
            + "never used are closed while v3 has auth.")
    let enableV3 = Flag(
        "enable-v3", .boolean(default: true), .own, since: "kvd 0.4",
        "Serves the v3 API. If it is not set, v3 keys that were never used are closed while v2 "
            + "has auth, and a discovery service has no v3 API.")
    let v2Deprecation = Flag(
        "v2-deprecation", .text(default: "not-yet"), .etcd3, since: "3.5",
        "Each stage after not-yet is enable-v2=false. No stage deletes v2 keys.")
    let featureGates = Flag(
        "feature-gates", .text(as: .syntax(.featureGates)), .etcd3, since: "3.6",
        "SetMemberLocalAddr=true calls peers from the first advertised peer address that is "
            + "no loopback address. LeaseCheckpoint=true is "
            + "experimental-enable-lease-checkpoint. The other gates get a warning.")
    let logLevel = Flag(
        "log-level", .text(as: .syntax(.logLevel), default: "info"), .logging, since: "3.4",
        "The lowest level that is logged: debug, info, warn, error, panic or fatal.")
    let logOutputs = Flag(
        "log-outputs", .list(default: "default"), .logging, since: "3.4",
        "Where lines go: stderr (the default), stdout, systemd/journal, or files.")
    let logOutput = Flag(
        "log-output", .list, .logging, since: "3.0", "The older name of log-outputs.")
    let logger = Flag(
        "logger", .text(as: .syntax(.word(["capnslog", "zap"]))), .logging, since: "3.4",
        "capnslog writes the text lines of etcd 2, zap those of log-format. Without it: zap "
            + "with log-format, a file or systemd/journal, and capnslog otherwise.")
    let logFormat = Flag(
        "log-format", .text(as: .syntax(.word(["json", "console"]))), .logging, since: "3.5",
        "The lines of zap: JSON objects (the default), or columns for a console.")
    let enableLogRotation = Flag(
        "enable-log-rotation", .boolean, .logging, since: "3.5",
        "Replaces a full file of log-outputs by a new one.")
    let logRotationConfigJson = Flag(
        "log-rotation-config-json", .text(as: .syntax(.logRotation)), .logging, since: "3.5",
        "JSON with maxsize (MiB, 100), maxage (days), maxbackups, localtime and compress.")
    let initialElectionTickAdvance = Flag(
        "initial-election-tick-advance", .boolean(default: true), .clustering, since: "3.2",
        "Shortens the wait for the first election after a start.")
    let raftReadTimeout = Flag(
        "raft-read-timeout", .duration(default: .seconds(5)), .clustering, since: "3.5",
        "The silence after which a connection to a peer is closed; at least 5s.")
    let raftWriteTimeout = Flag(
        "raft-write-timeout", .duration(default: .seconds(5)), .clustering, since: "3.5",
        "The same limit; the longer of the two counts.")
    let grpcKeepaliveMinTime = Flag(
        "grpc-keepalive-min-time", .duration(default: Defaults.pingIntervalMin), .etcd3,
        since: "3.2", "The shortest time between the pings of a gRPC client without TLS; 0 for any."
    )
    let grpcKeepaliveInterval = Flag(
        "grpc-keepalive-interval", .duration(default: Defaults.keepaliveInterval), .etcd3,
        since: "3.2", "The silence after which a gRPC client is pinged; 0 for never.")
    let grpcKeepaliveTimeout = Flag(
        "grpc-keepalive-timeout", .duration(default: Defaults.keepaliveTimeout), .etcd3,
        since: "3.2", "How long a gRPC client has to answer a ping before its connection is closed."
    )
    let maxConcurrentStreams = Flag(
        "max-concurrent-streams", .number(in: 0...UInt64(UInt32.max), default: UInt64(UInt32.max)),
        .etcd3, since: "3.4", "The most gRPC calls at a time on one connection.")
    let watchProgressNotifyInterval = Flag(
        "watch-progress-notify-interval", .duration(default: Defaults.progressInterval), .etcd3,
        since: "3.6",
        "The time without events after which a v3 watcher with progress_notify is told the "
            + "revision; at least 100ms.")
    let experimentalWatchProgressNotifyInterval = Flag(
        "experimental-watch-progress-notify-interval", .duration, .etcd3, since: "3.4",
        "The older name of watch-progress-notify-interval.")
    let autoCompactionRetention = Flag(
        "auto-compaction-retention", .text(as: .syntax(.retention), default: "0"), .etcd3,
        since: "3.0",
        "The v3 history that is kept: hours, a duration, or a number of revisions. With 0 "
            + "only clients compact.")
    let autoCompactionMode = Flag(
        "auto-compaction-mode",
        .text(as: .syntax(.word(["periodic", "revision"])), default: "periodic"), .etcd3,
        since: "3.3", "Whether auto-compaction-retention is a time or revisions.")
    let quotaBackendBytes = Flag(
        "quota-backend-bytes", .text(as: .syntax(.integer), default: "0"), .etcd3, since: "3.0",
        "The size of v3 keys and history that raises the alarm NOSPACE. 0 means 2 GiB, and a "
            + "negative number no limit.")
    let experimentalEnableLeaseCheckpoint = Flag(
        "experimental-enable-lease-checkpoint", .boolean, .etcd3, since: "3.4",
        "Logs the rest of long leases every 5 minutes, so that a new leader or a restart does "
            + "not start them anew.")
    let maxLearners = Flag(
        "max-learners", .count(in: 0...1000, default: Defaults.learnersMax), .etcd3, since: "3.6",
        "The learners that the v3 API can add without promoting them.")
    let experimentalMaxLearners = Flag(
        "experimental-max-learners", .count(in: 0...1000, default: Defaults.learnersMax), .etcd3,
        since: "3.5", "The former name of max-learners.")
    let corruptCheckTime = Flag(
        "corrupt-check-time", .duration, .etcd3, since: "3.6",
        "Beside etcds: how often the members' keys are compared, in place of each minute. A "
            + "leader then raises CORRUPT for an etcd that differs.")
    let experimentalCorruptCheckTime = Flag(
        "experimental-corrupt-check-time", .duration, .etcd3, since: "3.3",
        "The former name of corrupt-check-time.")
    private let inertFlags = Self.refused + Self.withoutEffect + Self.superseded
    let authToken = Flag(
        "auth-token", .text(as: .syntax(.authToken), default: "simple"), .security, since: "3.2",
        "The tokens of v3 users: simple, or jwt with the options sign-method, priv-key, "
            + "pub-key and ttl.")
    let authTokenTtl = Flag(
        "auth-token-ttl", .number(in: 0...UInt64(Int64.max), default: 300), .security, since: "3.4",
        "The seconds after its last use at which a simple token ends.")
    let bcryptCost = Flag(
        "bcrypt-cost", .number(in: 0...UInt64(Int64.max), default: 10), .security, since: "3.4",
        "The cost of new password hashes of v3 users, from 4 to 31. Each step doubles the time.")
    let listenMetricsUrls = Flag(
        "listen-metrics-urls", .urls, .member, since: "3.3",
        "Further URLs that serve /metrics, /health, /livez and /readyz, and no keys.")
    let listenClientHttpUrls = Flag(
        "listen-client-http-urls", .urls, .member, since: "3.4",
        "Where to serve HTTP clients. listen-client-urls then serve only gRPC.")
    let socketReusePort = Flag(
        "socket-reuse-port", .boolean, .member, since: "3.5",
        "Lets other processes bind the same ports (SO_REUSEPORT).")
    let discoverySrvName = Flag(
        "discovery-srv-name", .text, .clustering, since: "3.3",
        "Makes discovery-srv look for _etcd-server-ssl-NAME and _etcd-server-NAME.")
    let compatibility = Flag(
        "compatibility", .text(as: .choice(["auto", "etcd2", "etcd3"]), default: "auto"), .own,
        since: "kvd 0.3",
        "Whose form /version and /health have. auto: etcd3 with a configuration file or once "
            + "the cluster holds v3 data; a new cluster has its version at once.")
}
