internal import ClientPort
package import MemberEngine
package import Metrics
package import RaftModel

/// The facts about this member that the services of all event loops share.
package final class V3Member: Sendable {
    package let memberID: MemberID
    package let clusterID: ClusterID
    package let configuration: EngineConfiguration
    package let settings: V3Settings
    let watchQuota: WatchQuota
    /// The keys that the compares of this member's waiting writes visit. Later writes wait for
    /// them on all members, and every replay repeats them.
    let comparedKeys = Budget(limit: comparedKeysMax)
    /// See `WaitingRequests`.
    let waitingRequests = Budget(limit: .max)

    /// The default of `--max-txn-ops` times a million keys.
    static let comparedKeysMax = 128 << 20

    package init(_ configuration: EngineConfiguration, settings: V3Settings) {
        (memberID, clusterID) = (configuration.member, configuration.cluster)
        (self.configuration, self.settings) = (configuration, settings)
        watchQuota = WatchQuota(countMax: settings.watchersMax, memory: settings.requestMemory)
    }

    package func write(into page: inout MetricsPage) {
        page.gauge("etcd_debugging_mvcc_watcher_total", "v3 watchers.", UInt64(watchQuota.count))
    }
}
