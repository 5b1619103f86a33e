package import Addresses
package import NIOCore
package import RaftModel
internal import Sockets

extension PeerHeader {
    /// A line in the answer to `GET /members`. etcd neither sends nor reads it.
    static let formerEtcd3 = ("X-Kvd-Origin", "etcd3")
}

extension PeerClient {
    /// Whether the member at `url` says that `cluster` has taken the place of an etcd 3.
    package func isFormerEtcd3(
        _ cluster: ClusterID, at url: EndpointURL, timeout: TimeAmount
    ) -> EventLoopFuture<Bool> {
        let (name, value) = PeerHeader.formerEtcd3
        return get("/members", from: url, timeout: timeout).map {
            $0.clusterID == cluster && $0.header(name) == value
        }
    }
}
