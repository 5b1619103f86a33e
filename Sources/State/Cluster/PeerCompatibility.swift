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

    package let local = SemanticVersion.served
    package let minimum = SemanticVersion.minimumCluster

    package init() {}

    /// Checks `X-Server-Version` and `X-Min-Cluster-Version`, either of which may be absent (nil).
    package func check(version: String?, minimumClusterVersion: String?) -> Result {
        let versionText = version ?? SemanticVersion.unstated.description
        let minimumText = minimumClusterVersion ?? SemanticVersion.unstated.description
        guard let peer = SemanticVersion(versionText) else { return .unreadable(versionText) }
        guard let required = SemanticVersion(minimumText) else { return .unreadable(minimumText) }
        if peer.withoutPatch < minimum.withoutPatch { return .peerTooOld(peer) }
        if required.withoutPatch > local.withoutPatch { return .localTooOld(required: required) }
        return .compatible
    }
}
