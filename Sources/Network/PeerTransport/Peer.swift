package import Addresses
package import Cluster
package import RaftModel

/// Another member, and where it listens for its peers.
package struct Peer: Equatable, Sendable {
    package var id: MemberID
    /// Tried one after the other. Never empty.
    package var urls: [EndpointURL]

    package init(id: MemberID, urls: [EndpointURL]) {
        precondition(!urls.isEmpty, "a peer has at least one URL")
        self.id = id
        self.urls = urls
    }

    /// nil if `member` has no usable peer URL. URLs that cannot be parsed are left out.
    package init?(_ member: Member) {
        var urls: [EndpointURL] = []
        for text in member.peerURLs {
            guard let url = try? EndpointURL(text) else { continue }
            urls.append(url)
        }
        guard !urls.isEmpty else { return nil }
        self.init(id: member.id, urls: urls)
    }
}
