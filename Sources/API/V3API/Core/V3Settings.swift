package import ClientPort
internal import Cluster
package import Monitoring

/// The flags that concern the v3 API.
package struct V3Settings: Sendable {
    /// `--enable-v3`
    package var isServed = true
    /// Whether `--enable-v3` is given. Then v2 auth does not close keys that were never used.
    package var opensUnusedKeys = false
    /// `--max-request-bytes`: the size of a write's entry in the log.
    package var requestBytesMax = Defaults.v3RequestBytesMax
    /// `--max-txn-ops`
    package var operationsMax = Defaults.operationsMax
    /// `--max-watchers`; nil for the default.
    package var watchersMax: Int?
    /// `--watch-progress-notify-interval`
    package var progressInterval = Defaults.progressInterval
    /// `--auth-token`, `--auth-token-ttl` and `--bcrypt-cost`
    package var authenticator = Authenticator()
    /// Pays for long transactions and large responses.
    package var requestMemory = Budget.requestMemory
    /// Counts the calls, and has the audit log.
    package var traffic: TrafficBoard?

    package init() {}
}
