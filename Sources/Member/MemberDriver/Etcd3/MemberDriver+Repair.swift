import Cluster
import Logging
package import MemberEngine
import Platform
import Raft
import RaftModel
import StateMachine
import StorageIO

/// The progress of a repair from an etcd. Times are monotonic nanoseconds.
struct EtcdRepair {
    fileprivate var attempts = RepairAttempts()
    fileprivate var difference: EtcdComparison.Difference?
    /// The state is given up when this member no longer hands over.
    fileprivate var isHandingOver = false
    /// The state without its v3 keys. The engine may drop its own to make room.
    fileprivate var base: StateImage?
    fileprivate var attemptCount = 0
    /// nil during an attempt.
    fileprivate var nextAttemptAt: Int64? = .min
    var failure: String?
    private var firstEqual: (revision: Int64, at: Int64)?

    /// A repair has helped if the member stays equal over later writes, or for ten seconds.
    fileprivate mutating func follow(_ check: KeyCheck, now: Int64) {
        guard check.verdict == .equal else { return firstEqual = nil }
        let first = firstEqual ?? (check.revision, now)
        firstEqual = first
        if check.revision > first.revision || now - first.at > 10_000_000_000 {
            attempts = RepairAttempts()
        }
    }
}

/// The repairs in a row that have not helped. Times are monotonic nanoseconds.
struct RepairAttempts {
    /// More of them end the member.
    static let countMax = 3

    private var count = 0
    private var firstAt: Int64?

    var isEmpty: Bool { firstAt == nil }
    var areUsedUp: Bool { count > Self.countMax }

    /// A kvd that leads can send a state with the same mistake, until it finds that and hands over.
    ///
    /// - Parameter leadersDelay: how long such a leader may need; 0 if an etcd leads.
    mutating func add(leadersDelay: Int64, now: Int64) {
        let first = firstAt ?? now
        firstAt = first
        if now - first >= leadersDelay { count += 1 }
    }
}

/// Replaces a state that differs by that of an etcd.
///
///     difference ─▶ hand over ─▶ stop serving ─▶ save the evidence ─▶ fetch a database ─▶ Raft
///
/// A follower cannot ask an etcd for Raft's snapshot, so the database comes from its client port.
/// The member keeps its log and its vote. A kvd that leads may repair it first, as in any cluster.
extension MemberDriver {
    package var keyCheck: KeyCheck {
        guard isBesideEtcd3 else { return KeyCheck() }
        var check = comparison.check
        if engine.isDamaged { check.verdict = .differs }
        (check.difference, check.repairFailure) = (repair.difference?.text, repair.failure)
        return check
    }

    /// Called at each tick.
    func compareWithEtcds(_ etcds: any EtcdPeerIO) {
        if !repair.isHandingOver, let difference = comparison.tick(etcds, now: io.clocks.monotonic)
        {
            beginRepair(after: difference)
        }
        if repair.isHandingOver, !engine.isLeader || !engine.isHandingOver { giveUpState() }
        repair.follow(comparison.check, now: io.clocks.monotonic)
        guard engine.isDamaged else {
            (repair.base, repair.attemptCount, repair.failure) = (nil, 0, nil)
            return
        }
        fetchIfDue(from: etcds)
    }

    private func beginRepair(after difference: EtcdComparison.Difference) {
        log.critical("\(difference.text). It stops serving, and fetches the cluster's state")
        (repair.difference, repair.isHandingOver) = (difference, true)
        comparison = EtcdComparison(engine)
        guard engine.isLeader else { return }
        let heir = difference.sources.first { engine.membership[$0] != nil }
        if let heir {
            try? engine.handOverLeadership(to: heir)
        } else {
            engine.handOverLeadership()
        }
    }

    private func giveUpState() {
        repair.isHandingOver = false
        guard !engine.needsStateTransfer else { return }
        engine.stateDiffers()
        let isFirst = repair.attempts.isEmpty
        let delay = isEtcd3(engine.leader) ? 0 : comparison.detectionMax
        repair.attempts.add(leadersDelay: delay, now: io.clocks.monotonic)
        if repair.attempts.areUsedUp {
            giveUp(for: .keepsDiffering(repairCount: RepairAttempts.countMax))
        }
        guard isFirst, let text = repair.difference?.text else { return }
        let (files, image, createdAt) = (files, engine.state.image(), io.clocks.wall)
        io.run(.takeSnapshot) {
            Result { try files.keepEvidence(text, image, createdAt: createdAt) }
        } then: { [log] result in
            switch result {
            case .success(let path): log.notice("\(path) has the evidence of the difference")
            case .failure(let error): log.warning("the differing state was not saved: \(error)")
            }
        }
    }

    private func fetchIfDue(from etcds: any EtcdPeerIO) {
        guard let due = repair.nextAttemptAt, due <= io.clocks.monotonic, !hasGivenUp,
            !engine.isTakingSnapshot
        else { return }
        if repair.base == nil, !engine.state.lacksKeys {
            repair.base = engine.state.imageWithoutV3Keys()
        }
        guard let base = repair.base else { return }
        guard let source = nextSource() else {
            repair.failure = "no etcd that has shown the difference is reachable: start one"
            return
        }
        (repair.nextAttemptAt, repair.attemptCount) = (nil, repair.attemptCount + 1)
        log.notice("fetching the state of member \(source.id)")
        let database = files.incoming.takeDatabase(base.metadata)
        etcds.fetchDatabase(of: source) { bytes in
            try bytes.withUnsafeBytes(database.append)
        } then: { [weak self] result in
            self?.fetched(database, members: result, of: source.id)
        }
    }

    /// After a restart it is unknown which etcds have shown the difference.
    private func nextSource() -> Member? {
        let all = comparison.reachableEtcds
        let named = repair.difference?.sources.filter { engine.membership[$0] != nil } ?? []
        let sources = all.filter { !$0.isEtcdLearner && (named.isEmpty || named.contains($0.id)) }
        return sources.isEmpty ? nil : sources[repair.attemptCount % sources.count]
    }

    private func fetched(
        _ database: IncomingDatabase<IO.Disk>, members: Result<[Member], EtcdAccessError>,
        of source: MemberID
    ) {
        advance()
        // Each attempt can cost the etcd a whole transfer.
        repair.nextAttemptAt = io.clocks.monotonic + 500_000_000 << min(repair.attemptCount, 6)
        guard engine.isDamaged, !engine.isTakingSnapshot, let base = repair.base else {
            return discard(database)
        }
        do throws(EtcdAccessError) {
            let state = FetchedState(
                base: base, members: try members.get(), entries: engine.committedEntries(after: 0))
            load(state, database, of: source)
        } catch {
            log.error("the state of member \(source) cannot be fetched: \(error)")
            repair.failure = error.description
            discard(database)
        }
    }

    private func load(
        _ state: FetchedState, _ database: IncomingDatabase<IO.Disk>, of source: MemberID
    ) {
        let snapshot = Snapshot(metadata: state.base.metadata)
        var message = Message(
            .snapshot, to: ownID, from: source, term: engine.term, snapshot: snapshot)
        message.isOnlyState = true
        guard engine.needsSnapshot(of: message) else { return discard(database) }
        let (files, options, createdAt) = (files, engine.configuration.store, io.clocks.wall)
        load(database, snapshot, of: message) { memory in
            try files.saveRepair(state, database, options, createdAt: createdAt, within: memory)
        }
    }
}
