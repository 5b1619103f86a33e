/// The flags of etcd 3 that set nothing. `Fixtures/cli/etcd3.tsv` lists all flags of etcd 3.4.45,
/// 3.5.33, 3.6.14 and 3.7.1.
extension FlagTable {
    static let etcdInternals = "it tunes or traces a part of etcd that kvd does not have"
    static let alwaysVerifies =
        "kvd always verifies its data at a start, and compares members as -verify-every says"

    /// None of these keeps a caller out.
    static let withoutEffect: [FlagDefinition] =
        without(
            etcdInternals, "experimental-gRPC-addr experimental-auto-compaction-retention",
            booleans: "experimental-v3demo", since: "2.3")
        + without(
            etcdInternals,
            """
            client-cert-file
            client-key-file experimental-distributed-tracing-address
            experimental-distributed-tracing-instance-id
            experimental-distributed-tracing-sampling-rate
            experimental-distributed-tracing-service-name
            experimental-warning-unary-request-duration
            distributed-tracing-address distributed-tracing-instance-id
            distributed-tracing-sampling-rate distributed-tracing-service-name
            warning-unary-request-duration
            """,
            booleans: """
                experimental-enable-distributed-tracing
                experimental-memory-mlock
                experimental-txn-mode-write-with-shared-buffer enable-distributed-tracing
                memory-mlock next-cluster-version-compatible
                """)
        + without(
            "it applies only to v3 discovery, which kvd does not support",
            """
            discovery-token discovery-cacert discovery-cert discovery-key discovery-user
            discovery-password discovery-dial-timeout discovery-request-timeout
            discovery-keepalive-time discovery-keepalive-timeout
            """,
            booleans: "discovery-insecure-transport discovery-insecure-skip-tls-verify")
        + without("kvd always exports the same metrics", "metrics")
        + without(
            "kvd always sets SO_REUSEADDR, so a restart need not wait for its ports", "",
            booleans: "socket-reuse-address")

    /// Flags for things that kvd does in another way.
    static let superseded: [FlagDefinition] = [
        without(
            alwaysVerifies,
            "compact-hash-check-time experimental-compact-hash-check-time",
            booleans: "experimental-initial-corrupt-check experimental-compact-hash-check-enabled"),
        without(
            "kvd has no database file to tune or to defragment",
            """
            backend-batch-interval backend-batch-limit backend-bbolt-freelist-type
            experimental-backend-bbolt-freelist-type bootstrap-defrag-threshold-megabytes
            experimental-bootstrap-defrag-threshold-megabytes
            """, booleans: "experimental-stop-grpc-service-on-defrag"),
        without(
            "kvd frees compacted history in steps of about a millisecond",
            """
            compaction-batch-limit compaction-sleep-interval experimental-compaction-batch-limit
            experimental-compaction-sleep-interval
            """),
        without(
            "kvd does not support downgrades",
            "downgrade-check-time experimental-downgrade-check-time"),
        without(
            "lease checkpoints always persist across restarts", "",
            booleans: "experimental-enable-lease-checkpoint-persist"),
        without(
            "a follower catches up from the leader's log on disk, which -max-wals limits",
            "snapshot-catchup-entries experimental-snapshot-catchup-entries"),
        without(
            "kvd applies entries in memory, and reports a slow disk or member in /v2/status",
            "warning-apply-duration experimental-warning-apply-duration"),
        without(
            "kvd uses pre-votes whenever all members run kvd, and etcd 2.3 has none", "",
            booleans: "pre-vote"),
        without(
            "kvd syncs every write before it acknowledges it, in batches", "",
            booleans: "unsafe-no-fsync"),
    ].flatMap { $0 }

    private static func without(
        _ why: String, _ names: String, booleans: String = "", since: String = "3.0"
    ) -> [FlagDefinition] {
        func flags(_ names: String, isBoolean: Bool) -> [FlagDefinition] {
            names.split(whereSeparator: \.isWhitespace).map {
                FlagDefinition(
                    String($0), .withoutEffect(isBoolean: isBoolean, why: why), .etcd3,
                    since: since, "Without effect.")
            }
        }
        return flags(names, isBoolean: false) + flags(booleans, isBoolean: true)
    }

    static let noV3Discovery = "kvd has no discovery by the v3 API"

    /// Ignoring these would weaken access control, or show clients an empty store.
    static let refused: [FlagDefinition] =
        refuse(
            "discovery-endpoints", noV3Discovery,
            advice: "Use -discovery, or name the members with -initial-cluster.")
        + refuse(
            "experimental-enable-v2v3", "kvd cannot read v2 keys that etcd keeps in its v3 store",
            advice: "Copy the keys from the running etcd through its v2 API, and remove the flag.")

    private static func refuse(
        _ names: String, _ reason: String, advice: String
    ) -> [FlagDefinition] {
        names.split(whereSeparator: \.isWhitespace).map {
            FlagDefinition(
                String($0), .refused(reason: reason, advice: advice), .etcd3, since: "3.0",
                "Rejected: \(reason).")
        }
    }
}
