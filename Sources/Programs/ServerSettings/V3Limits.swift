internal import Cluster

/// The limits of a request of the v3 API.
package struct V3Limits: Equatable, Sendable {
    /// `--max-request-bytes` if it is set, and otherwise etcd's default.
    package let requestBytesMax: Int
    /// `--max-txn-ops`
    package let operationsMax: Int
    /// `--watch-progress-notify-interval`, which etcd 3.4 and 3.5 spell with `experimental-`.
    package let progressInterval: Duration

    init(_ values: FlagValues) {
        // An entry has to fit a message of the peer streams, with room to spare.
        requestBytesMax =
            values.isSet("max-request-bytes")
            ? min(max(values.maxRequestBytes, 1), 32 << 20) : Defaults.v3RequestBytesMax
        operationsMax = values.maxTxnOps
        let interval =
            values.isSet("watch-progress-notify-interval")
            ? values.watchProgressNotifyInterval : values.experimentalWatchProgressNotifyInterval
        // As in etcd, zero stands for the default. The upper bound keeps deadlines within an Int64.
        if let interval, interval > .zero {
            progressInterval = min(max(interval, .milliseconds(100)), .seconds(365 * 86400))
        } else {
            progressInterval = Defaults.progressInterval
        }
    }
}
