/// Cluster membership: ids, members and versions, in etcd 2.x's formats.
///
/// All of it is values and functions without I/O.
///
/// At a first start, `ServerSettings` parses flags into `EndpointURL`s and an `InitialCluster`.
/// That yields the `Member`s with their ids (`MemberID.init(peerURLs:token:)`), which
/// `BootstrapCheck` checks, and the `Bootstrap` entries, which are the same on every member. While
/// running, `MemberEngine` keeps one `Membership`, which validates and applies conf changes, and
/// writes them as JSON (`MemberJSON`) to the paths of `StorePath`. The peer port's `/members` uses
/// the same JSON. `ClusterVersion` derives `/0/version` and the enabled `Capability`s from the
/// members' versions. `EtcdMode` says which etcd a member stands in for. `ClusterHistory` and
/// `HistoryClaim` tell clusters with equal ids apart.
///
/// Sources of every format: `reference/disk-format.md` §4 and §5, `reference/peer-protocol.md` §2,
/// §3, §6 and §7, `reference/client-api.md` §8, `reference/cli.md` §3.
package enum Cluster {
    /// The cluster token if no flag sets one.
    package static let defaultToken = "etcd-cluster"
}
