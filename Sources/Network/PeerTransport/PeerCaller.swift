internal import Addresses
internal import Cluster
internal import NIOHTTP1
internal import RaftModel

/// The sender of a request on the peer port, by its headers.
///
/// Source: `reference/peer-protocol.md` §2. etcd 2.0 sends only the cluster's id.
struct PeerCaller: Equatable {
    /// `X-Server-From`.
    var member: MemberID?
    var features: PeerFeatures
    var version: SemanticVersion?
    /// `X-PeerURLs`; those that cannot be parsed are left out.
    var urls: [EndpointURL]

    init(member: MemberID?, features: PeerFeatures = [], urls: [EndpointURL] = []) {
        self.member = member
        self.features = features
        self.urls = urls
    }

    init(_ headers: HTTPHeaders) {
        member = headers.first(name: PeerHeader.from).flatMap { MemberID(hex: $0) }
        features = PeerFeatures(in: headers)
        version = headers.serverVersion
        urls = (headers.first(name: PeerHeader.urls) ?? "").split(separator: ",").compactMap {
            try? EndpointURL(String($0))
        }
        // A header must not direct this member to the sockets of other programs on its machine.
        .filter { !$0.isUnixSocket }
    }
}

/// Header names as Go writes them.
enum PeerHeader {
    static let cluster = "X-Etcd-Cluster-Id"
    static let from = "X-Server-From"
    static let version = "X-Server-Version"
    static let minimumVersion = "X-Min-Cluster-Version"
    static let to = "X-Raft-To"
    static let urls = "X-Peerurls"
    static let history = "X-Kvd-History"
}

extension HTTPHeaders {
    var serverVersion: SemanticVersion? {
        first(name: PeerHeader.version).flatMap { SemanticVersion($0) }
    }
}

extension TransportConfiguration {
    /// The headers of requests to `/raft…` that follow from the configuration.
    var requestHeaders: HTTPHeaders {
        var headers = HTTPHeaders()
        headers.add(name: PeerHeader.cluster, value: "\(cluster)")
        headers.add(name: PeerHeader.from, value: "\(member)")
        headers.add(name: PeerHeader.version, value: "\(compatibility.local)")
        headers.add(name: PeerHeader.minimumVersion, value: "\(compatibility.minimum)")
        if !peerURLs.isEmpty {
            headers.add(
                name: PeerHeader.urls, value: peerURLs.map(\.description).joined(separator: ","))
        }
        if !features.isEmpty {
            headers.add(name: PeerFeatures.headerName, value: features.header)
        }
        return headers
    }
}
