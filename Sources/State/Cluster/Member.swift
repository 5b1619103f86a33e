package import Addresses
package import RaftModel

/// One member of a cluster, as replicated to all members.
///
/// URLs are kept exactly as in the log, because ids are hashes of them. They were validated before
/// they were proposed.
package struct Member: Equatable, Sendable {
    package var id: MemberID
    /// The URLs for its peers, in the order of the log.
    package var peerURLs: [String]
    /// Empty until the member has started and published its attributes.
    package var name: String
    /// The URLs for clients. Empty until the member has published its attributes.
    package var clientURLs: [String]
    /// It was added as a learner of the v3 API, and is not promoted. It serves clients, and does
    /// not vote.
    package var isEtcdLearner = false
    /// A learner that an older etcd has updated. It still has no vote, but etcd no longer counts or
    /// promotes it as a learner.
    package var isListedAsVoter = false

    package var isListedAsLearner: Bool { isEtcdLearner && !isListedAsVoter }

    package init(id: MemberID, peerURLs: [String], name: String = "", clientURLs: [String] = []) {
        self.id = id
        self.peerURLs = peerURLs
        self.name = name
        self.clientURLs = clientURLs
    }

    /// Creates an initial member of a cluster.
    package init(name: String, peerURLs: [EndpointURL], token: String) {
        let urls = peerURLs.sorted().map(\.description)
        self.init(id: MemberID(peerURLs: urls, token: token), peerURLs: urls, name: name)
    }

    /// Creates a member to add to a running cluster. It has no name until it starts.
    package init(added peerURLs: [EndpointURL], atUnixSeconds seconds: Int64) {
        let urls = peerURLs.sorted().map(\.description)
        let id = MemberID(peerURLs: urls, token: "", addedAtUnixSeconds: seconds)
        self.init(id: id, peerURLs: urls)
    }

    /// Whether the member has published its attributes at least once.
    package var isStarted: Bool { !name.isEmpty || !clientURLs.isEmpty }
}

/// The attributes that a member publishes at every start: the value of its `attributes` key.
package struct MemberAttributes: Equatable, Sendable {
    package var name: String
    package var clientURLs: [String]

    package init(name: String, clientURLs: [String]) {
        self.name = name
        self.clientURLs = clientURLs
    }
}
