import Cluster
import Testing

@testable import ServerSettings

/// Sorts every flag of etcd 3.4.45, 3.5.33, 3.6.14 and 3.7.1 by whether it restricts access.
@Suite struct AccessFlagsTests {
    /// Flags that restrict access, with a value that does.
    private static let honoured = [
        "cipher-suites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        "tls-min-version": "TLS1.3",
        "tls-max-version": "TLS1.2",
        "client-cert-auth": "true",
        "peer-client-cert-auth": "true",
        "trusted-ca-file": "ca",
        "peer-trusted-ca-file": "ca",
        "client-crl-file": "crl",
        "peer-crl-file": "crl",
        "client-cert-allowed-hostname": "a",
        "peer-cert-allowed-hostname": "a",
        "peer-cert-allowed-cn": "a",
        "client-cert-allowed-cn": "a",
        "host-whitelist": "a",
        "cors": "http://a",
        "proxy": "readonly",
        "max-request-bytes": "2000",
        "listen-client-http-urls": "http://127.0.0.1:2381",
        "enable-v2": "false",
        "v2-deprecation": "write-only",
    ]

    private static let refused = ["experimental-enable-v2v3": "/v2"]

    /// Flags that keep no caller of the v2 API or of the peer port out.
    private static let others = """
        advertise-client-urls auth-token auth-token-ttl auto-compaction-mode
        auto-compaction-retention auto-tls backend-batch-interval backend-batch-limit
        backend-bbolt-freelist-type bcrypt-cost bootstrap-defrag-threshold-megabytes cert-file
        client-cert-file client-key-file cluster-active-size cluster-remove-delay
        cluster-sync-interval compact-hash-check-time compaction-batch-limit
        compaction-sleep-interval config corrupt-check-time data-dir debug discovery
        discovery-cacert discovery-cert discovery-dial-timeout discovery-endpoints
        discovery-fallback discovery-insecure-skip-tls-verify discovery-insecure-transport
        discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password
        discovery-proxy discovery-request-timeout discovery-srv discovery-srv-name discovery-token
        discovery-user distributed-tracing-address distributed-tracing-instance-id
        distributed-tracing-sampling-rate distributed-tracing-service-name downgrade-check-time
        election-timeout enable-distributed-tracing enable-grpc-gateway enable-log-rotation
        enable-pprof experimental-backend-bbolt-freelist-type
        experimental-bootstrap-defrag-threshold-megabytes experimental-compact-hash-check-enabled
        experimental-compact-hash-check-time experimental-compaction-batch-limit
        experimental-compaction-sleep-interval experimental-corrupt-check-time
        experimental-distributed-tracing-address experimental-distributed-tracing-instance-id
        experimental-distributed-tracing-sampling-rate experimental-distributed-tracing-service-name
        experimental-downgrade-check-time experimental-enable-distributed-tracing
        experimental-enable-lease-checkpoint experimental-enable-lease-checkpoint-persist
        experimental-initial-corrupt-check experimental-max-learners experimental-memory-mlock
        experimental-peer-skip-client-san-verification experimental-snapshot-catchup-entries
        experimental-stop-grpc-service-on-defrag experimental-txn-mode-write-with-shared-buffer
        experimental-warning-apply-duration experimental-warning-unary-request-duration
        experimental-watch-progress-notify-interval feature-gates force force-new-cluster
        grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval
        initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token
        initial-election-tick-advance key-file listen-client-urls listen-metrics-urls
        listen-peer-urls log-format log-level log-output log-outputs log-package-levels
        log-rotation-config-json logger max-concurrent-streams max-learners max-result-buffer
        max-retry-attempts max-snapshots max-txn-ops max-wals memory-mlock metrics name
        next-cluster-version-compatible peer-auto-tls peer-cert-file peer-client-cert-file
        peer-client-key-file peer-election-timeout peer-heartbeat-interval peer-key-file
        peer-skip-client-san-verification pre-vote proxy-dial-timeout proxy-failure-wait
        proxy-read-timeout proxy-refresh-interval proxy-write-timeout quota-backend-bytes
        raft-read-timeout raft-write-timeout retry-interval self-signed-cert-validity snapshot
        snapshot-catchup-entries snapshot-count socket-reuse-address socket-reuse-port
        strict-reconfig-check unsafe-no-fsync version vv wal-dir warning-apply-duration
        warning-unary-request-duration watch-progress-notify-interval
        """.split(whereSeparator: \.isWhitespace).map(String.init)

    /// TLS on both ports of a member that came from etcd 3.
    private static let secure = [
        "--listen-client-urls=https://localhost:2379", "--listen-peer-urls=https://localhost:2380",
        "--advertise-client-urls=https://localhost:2379", "--cert-file=c", "--key-file=k",
        "--peer-cert-file=c", "--peer-key-file=k",
    ]
    private static let automatic = ["--auto-tls", "--peer-auto-tls"]
    private static let machine = HostEnvironment(holdsMember: { _, _ in true })

    /// Returns nil if the server would not start.
    private func read(
        _ flags: [String: String], asVariables: Bool = false, _ base: [String] = secure
    ) throws -> ServerConfiguration? {
        var (arguments, environment) = (base, ["ETCD_LOGGER": "zap"])
        for (name, value) in flags {
            let flag = try #require(FlagTable.flag(name))
            if asVariables {
                environment["ETCD_\(flag.environmentSuffix)"] = value
            } else {
                arguments.append("--\(name)=\(value)")
            }
        }
        let result = Configuration.read(
            arguments: arguments, environment: environment, machine: Self.machine)
        guard case .run(var configuration) = result,
            configuration.findings(Self.machine).faults.isEmpty
        else { return nil }
        // These differ even if the flag has no effect.
        (configuration.notes, configuration.setFlags) = ([], [])
        configuration.settingVariables = [:]
        (configuration.mode.start.flag, configuration.mode.start.decisiveFlag) = ("", "")
        return configuration
    }

    @Test(arguments: honoured.keys.sorted(), [false, true])
    func aRestrictingFlagChangesTheSettings(_ name: String, asVariable: Bool) throws {
        var base = Self.secure
        if name.contains("crl") || name.contains("allowed") {
            base += ["--trusted-ca-file=ca", "--peer-trusted-ca-file=ca"]
        }
        let flags = Self.honoured.filter { $0.key == name }
        let restricted = try #require(try read(flags, asVariables: asVariable, base))
        #expect(try restricted != #require(try read([:], base)))
    }

    @Test(arguments: refused.keys.sorted(), [false, true])
    func aRestrictionThatKvdLacksEndsTheStart(_ name: String, asVariable: Bool) throws {
        let flags = Self.refused.filter { $0.key == name }
        #expect(try read(flags, asVariables: asVariable) == nil)
        #expect(try read(flags, asVariables: asVariable, ["--proxy=on"]) == nil)
    }

    @Test(arguments: honoured.keys.filter { $0.contains("crl") || $0.contains("allowed") }.sorted())
    func aRuleForCertificatesNeedsAPortThatVerifiesThem(_ name: String) throws {
        let authorities = ["--trusted-ca-file=ca", "--peer-trusted-ca-file=ca"]
        let selfSigned = Array(Self.secure.prefix(3)) + authorities + Self.automatic
        for base in [Self.secure, authorities, selfSigned] {
            #expect(try read([:], base) != nil, "\(base)")
            #expect(try read([name: "a"], base) == nil, "\(base)")
        }
    }

    @Test func everyFlagIsSortedAndOnlyTheOthersAreWithoutEffect() {
        let all: [String] = Self.others + Array(Self.honoured.keys) + Array(Self.refused.keys)
        for name in all { #expect(FlagTable.flag(name) != nil, "\(name)") }
        for flag in FlagTable.all where flag.isOfEtcd3 && flag.isWithoutEffect {
            #expect(Self.others.contains(flag.name), "\(flag.name)")
        }
    }

    @Test(
        arguments: [
            ("TLS_AES_128_GCM_SHA256", [], [.tls13]), ("TLS_RSA_WITH_RC4_128_SHA", [], [.tls13]),
            (
                "TLS_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305,",
                ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"], [.tls12, .tls13]
            ),
        ] as [(String, [String], Set<TLSProtocolSettings.Version>)])
    func aListWithoutASuiteForTLS12SwitchesItOff(
        _ list: String, _ suites: [String], _ versions: Set<TLSProtocolSettings.Version>
    ) throws {
        let settings = try #require(try read(["cipher-suites": list])).tlsProtocol
        #expect(settings.cipherSuites == suites && settings.versions == versions)
    }
}
