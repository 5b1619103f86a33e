import Cluster
package import HTTPServer
package import LogOutput
package import Monitoring
package import Passwords
package import RouteServer
package import WebPage

/// The v2 API's limits and settings.
package struct ClientServerConfiguration: Sendable {
    package var connections = ConnectionLimits()
    package var http = RouteSettings()
    /// The backlog of an event loop's streams beyond which they have to stay within the history:
    /// see `Feeds`. A history with a lower limit lowers it, down to `http.unsentBytesMax`.
    package var streamBacklogBytesMax = 64 << 20
    /// `--max-watchers`
    package var watchersMax = Int.max
    /// `--max-key-bytes`, the limit of keys that are written or watched.
    package var keyBytesMax = Defaults.keyBytesMax
    /// The most elements in such a key.
    package var keyDepthMax = 1024

    /// `--ui`
    package var webPage = WebPage.Mode.read

    /// Passwords that may wait to be hashed, about 3 s of work. Beyond that, requests are refused.
    package var passwordsWaitingMax = 64

    /// Without it, the routes of etcd's v2 API answer 404. See `Endpoint.isOfV2`.
    package var servesV2 = true
    /// Whether `--enable-v2` is given. Then v3 auth does not close the v2 keys.
    package var opensKeys = false

    /// False if common names stand only for users of the v3 API.
    package var hasCommonNamesForV2 = true

    /// Checks the passwords of v3 users. nil if `--auth-token` turns them off.
    package var v3Passwords: PasswordChecker? = .init(waitingMax: 64, cost: PasswordHash.usualCost)

    /// Counts the requests, and has the audit log.
    package var traffic: TrafficBoard?

    /// Set by `/config/local/log`.
    package var logLevels = LogLevels.shared

    package init() {}
}
