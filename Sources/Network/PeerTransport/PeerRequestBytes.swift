internal import Addresses
internal import Cluster
internal import Logging
package import NIOCore
package import RaftModel

/// The server side of the peer port without a socket, for `Fuzzing`.
///
/// Runs the production code, from the decoder to the delegate, with two exceptions. No peer is
/// dialled, as its URL needs TLS and there is none. Snapshots are refused after their message.
package final class PeerRequestBytes {
    /// Messages that reached the delegate.
    package var messages: [Message] { delegate.messages }

    private let transport: PeerTransport
    private let delegate = Delegate()

    /// - Parameters:
    ///   - peer: the only other member.
    ///   - removed: a removed member.
    package init(
        on eventLoop: any EventLoop, local: MemberID, cluster: ClusterID, peer: MemberID,
        removed: MemberID
    ) throws {
        let configuration = TransportConfiguration(
            member: local, cluster: cluster, peerURLs: [try EndpointURL("http://127.0.0.1:2380")])
        delegate.standings = [local: .member, peer: .member, removed: .removed]
        delegate.members = [Member(id: peer, peerURLs: ["https://127.0.0.1:2380"])]
        transport = PeerTransport(
            configuration, eventLoop: eventLoop, delegate: delegate,
            logger: Logger(label: PeerTransport.logLabel) { _ in SwiftLogNoOpLogHandler() })
        transport.update(
            peers: [Peer(id: peer, urls: [try EndpointURL("https://127.0.0.1:2380")])])
    }

    /// Makes `channel` an accepted connection of the peer port.
    package func accept(_ channel: any Channel) throws {
        try PeerServerHandler.install(on: channel, transport, isSecure: false)
    }

    package func stop() { _ = transport.stop() }

    private final class Delegate: PeerTransportDelegate {
        var messages: [Message] = []
        var standings: [MemberID: PeerStanding] = [:]
        var members: [Member] = []
        var clusterVersion: SemanticVersion? { nil }

        func received(_ messages: [Message], from peer: MemberID) { self.messages += messages }
        func unreachable(_ peer: MemberID) {}
        func snapshotFinished(_ peer: MemberID, succeeded: Bool) {}
        func removedFromCluster() {}
        func learnt(_ features: PeerFeatures, version: SemanticVersion?, of peer: MemberID) {}
        func standing(of member: MemberID) -> PeerStanding { standings[member] ?? .unknown }
    }
}
