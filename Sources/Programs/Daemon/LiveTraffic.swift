import Cluster
import MemberEngine
import Monitoring
import NIOCore
import PeerTransport
import Platform
import RaftModel
import StateMachine

/// Joins the `TrafficReport`s of all members. Used on the engine's event loop.
final class LiveTraffic {
    let board: TrafficBoard
    private let engine: Engine
    private let peers: PeerTransport
    /// Requests share an answer for half a second, so their number does not load the peers.
    private var last: (answer: EventLoopFuture<[UInt8]>, at: Int64)?

    init(_ board: TrafficBoard, _ engine: Engine, _ peers: PeerTransport) {
        (self.board, self.engine, self.peers) = (board, engine, peers)
    }

    /// Never fails.
    func ofAllMembers() -> EventLoopFuture<[UInt8]> {
        let now = MachineClock.monotonicNanoseconds
        if let last, now - last.at < 500_000_000 { return last.answer }
        let own = board.report(largestIn: engine.state.readView)
        let ownName = engine.configuration.attributes.name
        let others = engine.membership.listed.filter { $0.id != engine.memberID && $0.isStarted }
        let answers = others.map { member in
            Peer(member).map { peers.client.fetchTraffic(of: $0, in: engine.clusterID) }
                ?? peers.eventLoop.makeSucceededFuture([])
        }
        let answer = EventLoopFuture.whenAllComplete(answers, on: peers.eventLoop).map { results in
            var (sum, members, missing) = (own, [ownName], [String]())
            for (member, result) in zip(others, results) {
                if let report = (try? result.get()).flatMap({ TrafficReport(json: $0) }) {
                    sum.add(report)
                    members.append(member.name)
                } else {
                    missing.append(member.name)
                }
            }
            return sum.json(members: members.sorted(), missing: missing.sorted())
        }
        last = (answer, now)
        return answer
    }
}
