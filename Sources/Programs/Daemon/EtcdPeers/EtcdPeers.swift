import Cluster
import MemberDriver
import MemberEngine
import NIOCore
import PeerTransport
import RaftModel
import StateMachine
import V3API
import V3Model

/// The traffic with etcds 3 that is not Raft's. Used on the engine's event loop.
///
///     EtcdLeader      this member's questions to an etcd that leads
///     EtcdFollowers   the questions of etcds while this member leads
///     KeyHasher       this member's hashes, and `ConfirmedHash` those that an etcd may get
///     EtcdSampler     an etcd's revisions and alarms, for the driver's comparison
///     RootCalls       an etcd's roles, and its state for a repair
final class EtcdPeers: EtcdPeerIO {
    private weak var driver: MemberDriver<ServerIO>?
    private let engine: Engine
    private let peers: PeerTransport
    private let client: PeerClient
    private let ports: EtcdClientPorts
    private let login: MemberLogin
    private let hasher: KeyHasher
    private let leader: EtcdLeader
    private let followers: EtcdFollowers

    init(_ driver: MemberDriver<ServerIO>, _ peers: PeerTransport, _ security: ServerSecurity) {
        (self.driver, engine, self.peers) = (driver, driver.engine, peers)
        let (loop, authenticator) = (peers.eventLoop, security.authenticator)
        let wake: () -> Void = { [weak driver] in driver?.needsTurn() }
        client = PeerClient(eventLoop: loop, security: security.transport)
        ports = EtcdClientPorts(security.files)
        login = MemberLogin(
            engine: engine, authenticator: authenticator, eventLoop: loop, wake: wake)
        hasher = KeyHasher(engine, loop)
        leader = EtcdLeader(engine, peers)
        followers = EtcdFollowers(engine, authenticator, loop, wake: wake)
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
        if engine.state.logMode.release != nil { hasher.tick() }
    }

    func answer(_ call: EtcdCall, then: @escaping (EtcdCall.Response) -> Void) {
        switch call.route {
        case .renewLease: followers.renewLease(call, then: then)
        case .timeOfLease: followers.timeOfLease(call, then: then)
        case .promote(let id): followers.promote(id, call, then: then)
        case .hashKV: tellHash(call, then: then)
        case .downgrade:
            // The asker takes the first response, so a member that may be behind gives none.
            guard engine.standing == .caughtUp else { return then(.init(500, text: "no leader")) }
            then(.init(200, Array("\(engine.state.downgradeTarget != nil)".utf8)))
        }
    }

    private func tellHash(_ call: EtcdCall, then: @escaping (EtcdCall.Response) -> Void) {
        let space = engine.state.v3Space
        // An etcd asks for 0 only after a compaction at 0, and compares with a hash of that time.
        guard let (asked, isOfKvd) = KeyHash.request(in: call),
            asked > 0 || isOfKvd || space.compactRevision < 0
        else { return then(.init(400, text: "name a revision")) }
        // `ImportCheck` takes a lower revision for a difference.
        guard asked > 0 || engine.standing == .caughtUp else {
            return then(.init(503, text: "this member may be behind"))
        }
        let revision = asked > 0 ? asked : space.revision
        // A member that is joining does not know the etcds yet.
        let isFree = isOfKvd || (etcds.isEmpty && engine.isMember)
        let confirmed = isFree ? nil : ConfirmedHash(at: revision, respond: then)
        for etcd in etcds where !isFree && engine.isReachable(etcd) {
            hash(of: etcd, at: revision) { confirmed?.take(ofEtcd: $0) }
        }
        ownHash(at: isOfKvd ? asked : revision) { [loop = peers.eventLoop] result in
            switch (result, confirmed) {
            case (.success(let own), let confirmed?): confirmed.take(own: own, on: loop)
            case (.success(let own), nil): then(own.response(at: revision, newest: space.revision))
            case (.failure(let error), _):
                then(.init(400, text: error.message.replacing("etcdserver: ", with: "")))
            }
        }
    }

    private var etcds: [MemberID] {
        engine.membership.listed.map(\.id).filter { $0 != engine.memberID && !engine.isKvd($0) }
    }

    private func ownHash(at revision: Int64, then: @escaping (Result<KeyHash, V3Error>) -> Void) {
        let state = etcds.isEmpty && engine.isComparable ? engine.state : nil
        let (auth, members) = (state.map(AuthDigest.init), state?.digestMembers())
        hasher.hash(at: revision) { result in
            guard case .success(var hash) = result else { return then(result) }
            (hash.auth, hash.members) = (auth, members)
            then(.success(hash))
        }
    }

    private func members(
        of etcd: Member, then: @escaping (Result<[Member], EtcdAccessError>) -> Void
    ) {
        client.fetchMembers(from: Peer(etcd)?.urls ?? [], timeout: EtcdSampler.timeout)
            .flatMapThrowing { [cluster = engine.clusterID] listing in
                if listing.cluster == cluster { return listing.members }
                throw EtcdAccessError("its peer URL leads to the cluster \(listing.cluster)")
            }.assumeIsolated().whenComplete { then($0.mapError { EtcdAccessError("\($0)") }) }
    }

    // MARK: EtcdPeerIO

    func sample(_ etcd: Member, then: @escaping (Result<EtcdSample, EtcdAccessError>) -> Void) {
        members(of: etcd) { [ports, loop = peers.eventLoop] result in
            switch result {
            case .failure(let error): then(.failure(error))
            case .success(let members):
                let sample = {
                    EtcdSampler(member: etcd.id, route: $0, eventLoop: loop).sample(
                        members: members)
                }
                ports.call(etcd.id, at: etcd.clientURLs, sample, then: then)
            }
        }
    }

    func hash(of member: MemberID, at revision: Int64, then: @escaping (KeyHash?) -> Void) {
        guard member != engine.memberID else {
            return ownHash(at: revision) { then(try? $0.get()) }
        }
        peers.send(KeyHash.call(at: revision), to: member) { then(KeyHash($0)) }
    }

    func fetchDatabase(
        of etcd: Member, into sink: @escaping DatabaseSink,
        then: @escaping (Result<[Member], EtcdAccessError>) -> Void
    ) {
        RootCalls(to: etcd, ports, login).fetchDatabase(into: sink) { [self] result in
            if case .failure(let error) = result { return then(.failure(error)) }
            members(of: etcd, then: then)
        }
    }

    func ask(
        _ probes: [AuthProbe], of etcd: Member,
        then: @escaping (Result<[[UInt8]], EtcdAccessError>) -> Void
    ) {
        RootCalls(to: etcd, ports, login).ask(probes, then: then)
    }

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
