/// Whether this member and a peer can talk: the version check of every `/raft…` request.
///
/// Source: `reference/peer-protocol.md` §2. Only major and minor versions count.
package struct PeerCompatibility: Equatable, Sendable {
    package enum Result: Equatable, Sendable {
        case compatible
        /// The peer's version is below this member's minimum.
        case peerTooOld(SemanticVersion)
        /// This member's version is below the peer's minimum.
        case localTooOld(required: SemanticVersion)
        /// A header is no version. etcd 2.3.8 panics on one, kvd answers 412.
        case unreadable(String)
    }

    /// The release of the etcds with which this member shares the log, or `served`.
    package let local: SemanticVersion
    /// Whether an `EtcdRelease` may connect.
    package let acceptsEtcd3: Bool
    package let hasExactRules: Bool
    package let minimum = SemanticVersion.minimumCluster

    package init(release: EtcdRelease? = nil, acceptsEtcd3: Bool = false) {
        (local, self.acceptsEtcd3) = (release?.version ?? .served, acceptsEtcd3)
        hasExactRules = release?.isExact == true
    }

    /// Checks `X-Server-Version` and `X-Min-Cluster-Version`, either of which may be absent (nil).
    package func check(version: String?, minimumClusterVersion: String?) -> Result {
        let versionText = version ?? SemanticVersion.unstated.description
        let minimumText = minimumClusterVersion ?? SemanticVersion.unstated.description
        guard let peer = SemanticVersion(versionText) else { return .unreadable(versionText) }
        guard let required = SemanticVersion(minimumText) else { return .unreadable(minimumText) }
        if peer.withoutPatch < minimum.withoutPatch { return .peerTooOld(peer) }
        guard required.withoutPatch > .served else { return .compatible }
        let isAccepted = acceptsEtcd3 && EtcdRelease(peer) != nil
        return isAccepted ? .compatible : .localTooOld(required: required)
    }
}
