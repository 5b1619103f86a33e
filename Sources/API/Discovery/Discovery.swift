import Addresses

/// Cluster discovery: how the members of a new cluster find each other, and a service for it.
///
///     --discovery URL       DiscoveryClient ── HTTP ──▶ the token's keys on some other cluster
///                            └─ DiscoveryJoin           the protocol: requests, pauses, result
///     --discovery-srv NAME  SRVDiscovery ──▶ DNSResolver ── UDP, TCP ──▶ DNS
///                                             └─ DNSMessage
///     kvd discovery         DiscoveryService            the server side: creates and serves tokens
///
/// Both clients produce an `InitialCluster`, from which a member starts as from
/// `--initial-cluster`. They run once, before there is a log, on the thread that starts the server.
/// Begin with `DiscoveryJoin` and `TokenRoute`: these and the DNS types decide without I/O.
///
/// `DiscoveryService` is a `RequestRouter` of the client port. It maps `/TOKEN/…` to the member's
/// keys below `/_etcd/registry/TOKEN`, so tokens are replicated, included in snapshots and expire
/// like any other key.
///
/// Sources: `reference/discovery.md`; for DNS RFC 1035, 2782 and 5452.
package enum Discovery {
    /// The package in the log lines, the same as etcd's.
    package static let logLabel = "discovery"
    /// The public discovery service's path for tokens.
    package static let registryPath = "/_etcd/registry"
}
