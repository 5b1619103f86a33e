/// `--compatibility`: the etcd whose form answers to clients have, where etcd 2 and 3 differ.
///
/// Peers always see `SemanticVersion.served`, which names the protocol between members.
package enum Compatibility: String, Sendable {
    case etcd2
    case etcd3

    /// The last line of etcd that serves the v2 API. Kubernetes serves lists from its cache from
    /// 3.5.13 on, and kubeadm demands 3.5.24.
    package static let etcd3Version = SemanticVersion(3, 5, 30)

    /// - Parameter fixed: the setting, or nil if the form follows the data.
    package init(_ fixed: Compatibility?, hasV3Data: Bool) {
        self = fixed ?? (hasV3Data ? .etcd3 : .etcd2)
    }

    /// Returns the versions that clients are told.
    ///
    /// - Parameter cluster: the version that the members have agreed on, or nil.
    package func versions(cluster: SemanticVersion?) -> MemberVersions {
        guard self == .etcd3 else { return MemberVersions(server: .served, cluster: cluster) }
        let version = Self.etcd3Version
        return MemberVersions(server: version, cluster: cluster == nil ? nil : version.withoutPatch)
    }
}
