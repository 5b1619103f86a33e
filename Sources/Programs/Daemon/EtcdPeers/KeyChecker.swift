import Cluster
import Logging
import MemberEngine
import Monitoring
import NIOCore
import PeerTransport
import RaftModel
import StateMachine
import V3Model
import V3Store

/// Compares this member's keys with the others' while the log is shared with etcd 3. Used on the
/// engine's event loop.
///
/// A wrong hash makes an etcd raise CORRUPT, which stops all writes. So this member tells a hash
/// only when an etcd has the same. A voter also does if no etcd can be compared.
final class KeyChecker {
    private static let usualInterval = TimeAmount.minutes(1)
    private static let retryInterval = TimeAmount.seconds(2)

    private(set) var last = KeyCheck()
    private let engine: Engine
    private let peers: PeerTransport
    private let hasher: KeyHasher
    /// `--corrupt-check-time`, which also lets a leader raise the alarm.
    private let interval: TimeAmount?
    /// nil during a check.
    private var dueAt: NIODeadline? = .now()

    init(_ engine: Engine, _ peers: PeerTransport, interval: Duration?) {
        (self.engine, self.peers, hasher) = (engine, peers, KeyHasher(engine, peers.eventLoop))
        self.interval = interval.map { TimeAmount($0) }
    }

    private var newest: Int64 { engine.state.v3.store.revision }

    private var others: [MemberID] {
        engine.membership.listed.map(\.id).filter {
            $0 != engine.memberID && engine.isReachable($0)
        }
    }

    // MARK: This member's check

    func tick() {
        hasher.tick()
        guard let due = dueAt, due <= .now(), engine.standing == .caughtUp else { return }
        dueAt = nil
        let revision = newest
        hasher.hash(at: revision) { [self] result in
            guard let own = try? result.get() else { return dueAt = .now() + Self.retryInterval }
            // The others may not have applied that revision yet.
            let pause = TimeAmount(engine.configuration.heartbeatInterval * 2)
            peers.eventLoop.assumeIsolated().scheduleTask(in: pause) { [self] in
                compare(own, at: revision, with: others) { [self] in judge($0, at: revision) }
            }
        }
    }

    private func judge(_ hashes: [MemberID: UInt32], at revision: Int64) {
        let check = KeyCheck(
            hashes, of: engine.memberID, voters: engine.membership.ids, at: revision)
        let isOpen = check.verdict == .pending
        let pause = interval ?? Self.usualInterval
        dueAt =
            .now() + (isOpen && last.verdict == .pending ? min(pause, Self.retryInterval) : pause)
        guard !isOpen, engine.state.logMode.admitsEtcds else { return }
        last = check
        let log = engine.configuration.serverLog
        guard check.verdict != .differs else {
            log.critical("a majority has other v3 keys than this member at revision \(revision)")
            last = KeyCheck()
            return engine.stateDiffers()
        }
        for member in check.differing {
            log.error("member \(member) has other v3 keys than this one at revision \(revision)")
            // A kvd finds out by itself, and serves nothing until it is repaired.
            let isAccused = check.hasMajority && engine.isLeader && !engine.isKvd(member)
            if isAccused, interval != nil { engine.accuse(member) }
        }
    }

    /// Calls `then` with this member's hash, and those that can be compared with it.
    private func compare(
        _ own: KeyHash, at revision: Int64, with members: [MemberID],
        then: @escaping ([MemberID: UInt32]) -> Void
    ) {
        var (hashes, openCount) = ([engine.memberID: own.hash], members.count)
        guard openCount > 0 else { return then(hashes) }
        for member in members {
            peers.send(KeyHash.call(at: revision), to: member) { response in
                if let other = KeyHash(response), other.compactRevision == own.compactRevision {
                    hashes[member] = other.hash
                }
                openCount -= 1
                if openCount == 0 { then(hashes) }
            }
        }
    }

    // MARK: The checks of others

    func answer(_ call: EtcdCall, then: @escaping (EtcdCall.Response) -> Void) {
        // An etcd asks for 0 only after a compaction at 0, and compares with a hash of that time.
        guard let asked = KeyHash.revision(in: call),
            asked > 0 || engine.state.v3Space.compactRevision < 0
        else { return then(.init(400, text: "name a revision")) }
        let revision = asked > 0 ? asked : newest
        hasher.hash(at: revision) { [self] result in
            switch result {
            case .success(let own): confirm(own, at: revision, then: then)
            case .failure(let error):
                then(.init(400, text: error.message.replacing("etcdserver: ", with: "")))
            }
        }
    }

    private func confirm(
        _ own: KeyHash, at revision: Int64, then: @escaping (EtcdCall.Response) -> Void
    ) {
        compare(own, at: revision, with: others.filter { !engine.isKvd($0) }) { [self] hashes in
            let isConfirmed = hashes.values.count { $0 == own.hash } > 1
            let isVoter = engine.membership[engine.memberID] != nil
            let hasEtcds = engine.membership.ids.contains {
                $0 != engine.memberID && !engine.isKvd($0)
            }
            guard isConfirmed || (hashes.count == 1 && (isVoter || !hasEtcds)) else {
                if hashes.count > 1, dueAt != nil { dueAt = .now() }
                return then(.init(503, text: "no etcd confirms this member's hash"))
            }
            then(own.response(at: revision, newest: newest))
        }
    }
}
