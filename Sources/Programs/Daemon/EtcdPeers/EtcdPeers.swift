import Cluster
import MemberDriver
import MemberEngine
import NIOCore
import PeerTransport
import RaftModel
import StateMachine
import V3API

/// The traffic with etcds 3 that is not Raft's. Used on the engine's event loop.
///
///     EtcdLeader      this member's questions to an etcd that leads
///     EtcdFollowers   the questions of etcds while this member leads
///     KeyChecker      hashes, in both directions
final class EtcdPeers: EtcdPeerIO {
    let checker: KeyChecker
    private weak var driver: MemberDriver<ServerIO>?
    private let engine: Engine
    private let peers: PeerTransport
    private let leader: EtcdLeader
    private let followers: EtcdFollowers

    init(
        _ driver: MemberDriver<ServerIO>, _ peers: PeerTransport, _ authenticator: Authenticator,
        checkInterval: Duration?
    ) {
        (self.driver, engine, self.peers) = (driver, driver.engine, peers)
        checker = KeyChecker(engine, peers, interval: checkInterval)
        leader = EtcdLeader(engine, peers)
        followers = EtcdFollowers(engine, authenticator, peers.eventLoop) { [weak driver] in
            driver?.needsTurn()
        }
        driver.etcdIO = self
        followState()
    }

    /// Tells peers the version that the state has.
    func followState() {
        peers.compatibility = PeerCompatibility(
            release: engine.state.logMode.release, acceptsEtcd3: engine.state.logMode.admitsEtcds)
    }

    func tick() {
        followState()
        if engine.state.logMode.release != nil { checker.tick() }
    }

    func answer(_ call: EtcdCall, then: @escaping (EtcdCall.Response) -> Void) {
        switch call.route {
        case .renewLease: followers.renewLease(call, then: then)
        case .timeOfLease: followers.timeOfLease(call, then: then)
        case .promote(let id): followers.promote(id, call, then: then)
        case .hashKV: checker.answer(call, then: then)
        case .downgrade:
            // The asker takes the first response, so a member that may be behind gives none.
            guard engine.standing == .caughtUp else { return then(.init(500, text: "no leader")) }
            then(.init(200, Array("\(engine.state.downgradeTarget != nil)".utf8)))
        }
    }

    // MARK: EtcdPeerIO

    func ask(_ batch: QuestionBatch, of member: MemberID) {
        leader.ask(batch, of: member) { [weak self] answers in
            guard let self else { return }
            let response = batch.response(answers, from: member, term: engine.term)
            peers.eventLoop.assumeIsolated().execute { [weak driver] in driver?.receive([response])
            }
        }
    }

    func answered(_ number: UInt64, with answers: [Int64]) {
        peers.eventLoop.assumeIsolated().execute { [followers] in
            followers.answered(number, with: answers.first)
        }
    }

    func send(_ database: OutgoingDatabase, with message: Message) {
        peers.sendSnapshot(message, source: database)
    }
}
