package import Cluster
package import RaftModel

/// Whether a sender is a member, by this member's log.
package enum PeerStanding: Sendable {
    case member
    /// A removed id is never used again.
    case removed
    case unknown
}

/// Receives the messages of peers, and answers the transport's questions about this member.
///
/// All calls are made on the transport's event loop. None is made while `PeerTransport.send` or
/// `update` runs: their results are reported in a later turn of the loop.
package protocol PeerTransportDelegate: AnyObject {
    /// The messages of one read of a socket, in the order in which `peer` sent them. All are
    /// addressed to this member, and none is of a local kind.
    func received(_ messages: [Message], from peer: MemberID)
    /// Messages to `peer` were lost, or probably were.
    func unreachable(_ peer: MemberID)
    /// Reports the outcome of a snapshot that was sent. Called exactly once for each.
    func snapshotFinished(_ peer: MemberID, succeeded: Bool)
    /// `peer` wants to send a snapshot, or the rest of one. When the sink has all of it, `message`,
    /// which has data only from an etcd 3, is received like any other.
    func snapshotSink(
        for message: Message, from peer: MemberID, _ part: SnapshotPart
    ) -> SnapshotSinkVerdict
    /// Returns how many bytes of that snapshot's file an interrupted transfer has left here; nil
    /// while they are still being written, or being checked after a restart.
    func snapshotOffset(of identity: String) -> Int?
    /// A peer says that this member was removed from the cluster.
    func removedFromCluster()
    /// `peer` is a kvd (`features` is not empty) or an etcd. Called when this is first known and
    /// when it changes, before the messages that came with it are received.
    func learnt(_ features: PeerFeatures, version: SemanticVersion?, of peer: MemberID)
    /// Serves a request of an etcd 3, while `PeerTransport.compatibility` has a release.
    func answer(_ call: EtcdCall, then: @escaping (EtcdCall.Response) -> Void)
    func standing(of member: MemberID) -> PeerStanding
    /// Is told on each connection.
    var historyClaim: HistoryClaim? { get }
    /// Returns nil if a connection of `peer` may carry messages. Called before `learnt`.
    func admit(_ peer: MemberID, claim: HistoryClaim?, isKvd: Bool) -> HistoryConflict?
    /// Whether a removal counts although the peer that reports it has another history.
    func acceptsRemoval(by claim: HistoryClaim) -> Bool
    /// A member of any cluster has called.
    func called(by caller: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool)
    /// A leader of any cluster has posted a heartbeat that was not delivered.
    func refusedHeartbeat(of leader: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool)
    /// A member with another cluster id has called.
    func refused(ofOtherCluster caller: MemberID)
    /// A kvd with another cluster id has responded at this peer's URL.
    func found(otherCluster history: ClusterHistory, at peer: MemberID)
    /// For `GET /members`.
    var members: [Member] { get }
    /// For `GET /version`; nil until the cluster has agreed on one.
    var clusterVersion: SemanticVersion? { get }
    /// Returns this member's description of itself for the other members, as JSON.
    var status: [UInt8] { get }
    /// Returns the figures of this member's clients for `kvctl top`, as JSON.
    var traffic: [UInt8] { get }
}

extension PeerTransportDelegate {
    package func snapshotSink(
        for message: Message, from peer: MemberID, _ part: SnapshotPart
    ) -> SnapshotSinkVerdict {
        .refuse(reason: "this member takes no snapshots")
    }

    package func snapshotOffset(of identity: String) -> Int? { 0 }

    package func answer(_ call: EtcdCall, then: @escaping (EtcdCall.Response) -> Void) {
        then(EtcdCall.Response(501, text: "this member serves no etcd"))
    }

    package func admit(_ peer: MemberID, claim: HistoryClaim?, isKvd: Bool) -> HistoryConflict? {
        nil
    }

    package func acceptsRemoval(by claim: HistoryClaim) -> Bool { false }
    package func called(by _: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool) {}
    package func refusedHeartbeat(of _: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool) {}
    package func refused(ofOtherCluster caller: MemberID) {}
    package func found(otherCluster history: ClusterHistory, at peer: MemberID) {}

    package var historyClaim: HistoryClaim? { nil }
    package var status: [UInt8] { [] }
    package var traffic: [UInt8] { [] }
}
