package import Addresses
import Cluster
package import HTTPServer
package import Sockets

package struct ProxyConfiguration: Sendable {
    /// Whether only GET is allowed.
    package var isReadOnly = false
    /// Peer URLs to ask for the members, in order. They are never dropped.
    package var seeds: [EndpointURL]
    /// How long a failed endpoint is skipped.
    package var failureWait = Defaults.proxyFailureWait
    package var refreshInterval = Defaults.proxyRefreshInterval
    /// nil for no limit.
    package var dialTimeout: Duration? = Defaults.proxyDialTimeout
    /// How long a member may accept no data of a request, or nil for no limit.
    package var writeTimeout: Duration? = Defaults.proxyWriteTimeout
    /// How long a pending answer may bring no data, or nil for no limit.
    package var readTimeout: Duration?
    /// `--max-request-bytes`: limits the part of a body that is kept for a repetition.
    package var requestBytesMax = Defaults.formBytesMax
    /// Limits and timeouts for clients, as on a member's port. `connectionsMax` also limits the
    /// connections to members.
    package var port = ConnectionLimits()
    /// The memory for responses that clients have not read, or nil for no limit. Requests have the
    /// same amount again.
    package var unreadBytesMax: Int?
    /// TLS for the members' client and peer ports, which use the same files, as in etcd.
    package var security = TransportSecurity()
    /// A shorter wait or run of errors says nothing about a member.
    var patienceMin = Duration.milliseconds(900)

    package init(seeds: [EndpointURL]) { self.seeds = seeds }

    /// The most bytes of a body kept for one request. Every connection may keep this much.
    static let keptBytesMax = 64 << 10
    /// The most unsent bytes of one direction of a connection.
    static let unsentBytesMax = 64 << 10
    /// When to close an idle connection to a member. A kvd member may close it after 10 s.
    static let idleMax = Duration.seconds(8)
}
