/// The etcd whose form a response to clients has, where etcd 2 and 3 differ. `EtcdMode` chooses it.
///
/// Peers see `PeerCompatibility.local`, which names the protocol between members.
package enum Compatibility: String, Sendable {
    case etcd2
    case etcd3

    /// The last line of etcd that serves the v2 API. Kubernetes serves lists from its cache from
    /// 3.5.13 on, and kubeadm demands 3.5.24.
    package static let etcd3Version = SemanticVersion(3, 5, 30)

    package var serverVersion: SemanticVersion { self == .etcd3 ? Self.etcd3Version : .served }

    /// Returns the versions that clients are told. Those of etcd 3 wait for no leader, because
    /// programs that start beside the cluster end if they find no version.
    ///
    /// - Parameter cluster: the version that the members have agreed on, or nil.
    package func versions(cluster: SemanticVersion?) -> MemberVersions {
        MemberVersions(
            server: serverVersion, cluster: self == .etcd3 ? serverVersion.withoutPatch : cluster)
    }
}
