import Cluster
import Logging
import MemberEngine
import Platform
import Raft
import RaftModel
import StateMachine

/// Compares this member with the others while the log is shared. Times are monotonic nanoseconds.
///
///     sample the etcds ─▶ apply as far as they have ─▶ hash all members, if due ─▶ ComparisonTally
///
/// A difference counts when two rounds have shown it. An etcd compacts in the background, and its
/// hash can be another one meanwhile.
struct EtcdComparison {
    /// This member has to be repaired.
    struct Difference {
        let text: String
        /// The etcds that have shown it.
        let sources: [MemberID]
    }

    private struct Record {
        var sample: EtcdSample?
        var finding = SampleFinding.unknown
        /// The hashes in a row that were not this member's; nil if the last could not be compared.
        var mismatchCount: Int?
        /// Stands in for the samples of an etcd whose metrics cannot be read.
        var gap = RevisionGap()
        let auth = AuthComparison()
    }

    private static let pause: Int64 = 2_000_000_000

    private(set) var check = KeyCheck()
    private let engine: Engine
    private var schedule: HashSchedule
    private var records: [MemberID: Record] = [:]
    private var round: ComparisonRound?
    private var dueAt = Int64.min
    /// The last index at which the samples of all etcds were equal.
    private var equalIndex: UInt64?
    private var isOutvoted = false
    /// What differed from a kvd in the last round of hashes, apart from the keys.
    private var otherSettings: String?
    /// See `ComparisonTally.Peer.isTrusted`.
    private var trusted: Set<MemberID> = []
    /// See `ComparisonTally.Peer.isSteady`.
    private var steady: Set<MemberID> = []
    /// The rounds in a row whose hashes have shown nothing.
    private var blindCount = 0

    init(_ engine: Engine) {
        self.engine = engine
        let interval = engine.configuration.v3.corruptCheckInterval ?? .seconds(60)
        schedule = HashSchedule(interval: interval.inNanoseconds)
    }

    /// The time in which a member finds its difference: two hashes, and a reserve.
    var detectionMax: Int64 { 3 * min(schedule.interval, .max / 3) }

    private var others: [Member] {
        engine.membership.listed.filter { $0.id != engine.memberID && !$0.clientURLs.isEmpty }
    }

    var reachableEtcds: [Member] {
        others.filter { !engine.isKvd($0.id) && engine.isReachable($0.id) }
    }

    mutating func tick(_ io: any EtcdPeerIO, now: Int64) -> Difference? {
        guard engine.isComparable else {
            self = EtcdComparison(engine)
            return nil
        }
        steady = steady.filter(engine.isConnected)
        guard let round else {
            beginIfDue(io, now: now)
            return nil
        }
        guard !round.isWaiting else { return nil }
        if round.hashing == nil {
            let isBehind = round.samples.values.contains { $0.commitIndex > engine.appliedIndex }
            guard !isBehind || now - round.startedAt > Self.pause else { return nil }
            judgeSamples(of: round, now: now)
            if !isBehind, engine.standing == .caughtUp { compareAuth(io, now: now) }
            noteFailure(in: round)
            if beginHashing(round, io, now: now) { return nil }
        } else {
            judgeHashes(of: round, now: now)
        }
        return conclude(round, now: now)
    }

    private mutating func beginIfDue(_ io: any EtcdPeerIO, now: Int64) {
        guard now >= dueAt else { return }
        let isHashDue = schedule.isDue(revision: engine.state.v3Space.revision, now: now)
        let isAuthOpen = records.values.contains { $0.auth.isOpen(engine.state) }
        guard isHashDue || isAuthOpen || equalIndex != engine.appliedIndex else { return }
        round = ComparisonRound(sampling: reachableEtcds, engine, io, now: now)
    }

    private mutating func judgeSamples(of round: ComparisonRound, now: Int64) {
        let old = exchange(&records, with: [:])
        for id in others.map(\.id) where engine.isReachable(id) {
            var record = old[id] ?? Record()
            let earlier = exchange(&record.sample, with: round.samples[id])
            if record.sample != nil { record.gap = RevisionGap() }
            let finding =
                record.sample.map { engine.state.judge($0, after: earlier) } ?? record.gap.finding
            if case .offset = finding, finding == record.finding { schedule.suspect(now: now) }
            if finding.difference != nil, !check.differing.contains(id) { schedule.hurry() }
            record.finding = finding
            records[id] = record
        }
        if round.samples.keys.allSatisfy({ records[$0]?.finding == .equal }) {
            equalIndex = round.samples.values.map(\.appliedIndex).min()
        }
    }

    private mutating func compareAuth(_ io: any EtcdPeerIO, now: Int64) {
        // A learner refuses these calls, so it counts as the voters do.
        for etcd in reachableEtcds where !etcd.isEtcdLearner {
            guard let record = records[etcd.id], record.finding.difference == nil else { continue }
            record.auth.advance(engine.state, asking: etcd, io, now: now)
        }
        let asked = reachableEtcds.filter { !$0.isEtcdLearner }
        let texts = asked.compactMap { records[$0.id]?.auth.difference }
        guard 2 * texts.count > asked.count else { return }
        for etcd in reachableEtcds
        where etcd.isEtcdLearner || records[etcd.id]?.auth.difference != nil {
            records[etcd.id]?.finding = .otherSettings(texts[0])
        }
    }

    private mutating func noteFailure(in round: ComparisonRound) {
        let roles = reachableEtcds.compactMap { records[$0.id]?.auth.failure }.first
        let failure =
            (round.samples.isEmpty ? round.sampleFailure : nil).map { "no metrics: \($0)" }
            ?? roles.map { "no roles: \($0)" }
        if let failure, check.accessFailure == nil {
            engine.configuration.serverLog.warning(
                "the comparison is incomplete, because the etcds give \(failure)")
        }
        check.accessFailure = failure
    }

    /// The revisions of the etcds that are known to have another one than this member.
    private var otherRevisions: [Int64] {
        records.values.compactMap {
            if case .otherRevision = $0.finding {
                $0.sample?.facts.revision ?? $0.gap.revision
            } else {
                nil
            }
        }
    }

    private func beginHashing(_ round: ComparisonRound, _ io: any EtcdPeerIO, now: Int64) -> Bool {
        guard schedule.isDue(revision: round.revision, now: now) else { return false }
        let compacted = engine.state.v3Space.compactRevision
        let known = otherRevisions + records.values.compactMap(\.gap.revision)
        let revision = max(1, known.filter { $0 > compacted }.reduce(round.revision, min))
        round.hash(
            [engine.memberID] + records.keys.sorted(), at: revision,
            isCompacted: revision == compacted, io, now: now)
        return true
    }

    private mutating func judgeHashes(of round: ComparisonRound, now: Int64) {
        guard let (revision, since) = round.hashing else { return }
        let own = round.hashes[engine.memberID]
        // Equal hashes leave out a last write. A kvd's revision shows whose side it is on.
        let etcdsOwn = engine.appliedIndex == round.index ? otherRevisions : []
        // Without any key, etcd's hash covers the versions that its compaction has yet to remove.
        let isUnsteady = engine.state.v3Space.compactRevision > 0 && !engine.state.hasV3Keys
        for (id, record) in records {
            var isSame = own.flatMap { round.hashes[id]?.matches($0) }
            if isUnsteady, isSame == false, !engine.isKvd(id) { isSame = nil }
            if let newest = round.hashes[id]?.newestRevision, newest != round.revision,
                engine.isKvd(id), etcdsOwn.contains(newest)
            {
                isSame = false
            }
            records[id]?.mismatchCount = isSame.map { $0 ? 0 : (record.mismatchCount ?? 0) + 1 }
        }
        noteGaps(in: round)
        let voters = engine.membership.ids
        let foreign = voters.filter { records[$0]?.mismatchCount ?? 0 > 1 }
            .compactMap { round.hashes[$0] }
        isOutvoted = foreign.contains { hash in
            2 * foreign.count { $0.matches(hash) == true } > voters.count
        }
        otherSettings = round.hashes.values.compactMap { own?.otherSettings(than: $0) }.min()
        // The responses wait for the next tick.
        let duration = max(0, now - since - engine.configuration.heartbeatInterval.inNanoseconds)
        let isComplete = others.allSatisfy {
            records[$0.id]?.mismatchCount != nil && records[$0.id]?.gap.revision == nil
        }
        schedule.hashed(isComplete ? round.revision : nil, taking: duration, now: now)
        if records.values.contains(where: { $0.mismatchCount == 1 }) { schedule.hurry() }
        if own != nil, tally.verdict(isOutvoted: isOutvoted) != .pending {
            check.revision = revision
        }
    }

    private mutating func noteGaps(in round: ComparisonRound) {
        let isIdle = engine.commitIndex == round.index && engine.standing == .caughtUp
        let current = engine.raftStatus.progress.filter { $0.match == round.index }.map(\.id)
        for (id, newest) in round.newest where !engine.isKvd(id) && round.samples[id] == nil {
            let isCurrent =
                newest > round.revision || newest == round.newest[engine.leader]
                || (engine.isLeader && current.contains(id))
            records[id]?.gap.note(
                newest, own: round.revision, restingAt: isIdle && isCurrent ? round.index : nil)
        }
    }

    private var tally: ComparisonTally {
        let peers = others.map { member in
            let record = records[member.id] ?? Record()
            return ComparisonTally.Peer(
                id: member.id, isEtcd: !engine.isKvd(member.id), isVoter: !member.isEtcdLearner,
                finding: record.finding,
                hasSameKeys: record.mismatchCount.flatMap { $0 == 1 ? nil : $0 == 0 },
                isTrusted: trusted.contains(member.id), isSteady: steady.contains(member.id))
        }
        return ComparisonTally(peers: peers, isVoter: engine.membership[engine.memberID] != nil)
    }

    private mutating func conclude(_ round: ComparisonRound, now: Int64) -> Difference? {
        // An offset without a write in between is no effect of the load.
        let isInDoubt = records.values.contains {
            if case .offset = $0.finding, round.index == engine.appliedIndex { return true }
            return $0.finding == .doubtful || $0.mismatchCount == 1
        }
        (self.round, dueAt) = (nil, now + (isInDoubt ? Self.pause / 4 : Self.pause))
        let tally = tally
        let verdict = tally.verdict(isOutvoted: isOutvoted)
        guard verdict != .differs else { return difference(from: tally.opponents) }
        trusted = Set(
            tally.peers.filter {
                $0.agrees || ($0.isTrusted && !($0.differs && tally.witnessCount > 0))
            }.map(\.id))
        if round.hashing != nil {
            steady.formUnion(tally.peers.filter { $0.agrees && $0.finding == .equal }.map(\.id))
            blindCount = verdict == .pending ? blindCount + 1 : 0
        }
        if blindCount >= 3, check.verdict == .equal { check.verdict = .pending }
        // A member that replaces the disputed one gets no state while the dispute stands.
        if verdict == .pending, check.verdict == .unclear, !check.differing.isEmpty,
            check.differing.allSatisfy({ engine.membership.enrolled($0) == nil })
        {
            (check.verdict, check.differing) = (.pending, [])
        }
        guard verdict != .pending, !isInDoubt else { return nil }
        report(tally, isAccusing: round.hashing != nil)
        check.verdict = verdict
        return nil
    }

    private mutating func report(_ tally: ComparisonTally, isAccusing: Bool) {
        let known = exchange(&check.differing, with: tally.peers.filter(\.differs).map(\.id))
        for id in check.differing where !known.contains(id) {
            engine.configuration.serverLog.error("member \(id) differs: \(detail(of: id))")
        }
        guard isAccusing, engine.isLeader, engine.configuration.v3.corruptCheckInterval != nil
        else { return }
        for id in tally.corrupt { engine.accuse(id) }
    }

    private func detail(of id: MemberID?) -> String {
        if let id, let text = records[id]?.auth.difference { return "this member has \(text)" }
        if let otherSettings { return "this member has \(otherSettings)" }
        guard let id, let text = records[id]?.finding.difference,
            let index = records[id]?.sample?.appliedIndex
        else { return "this member has other v3 keys at revision \(check.revision)" }
        let fact = "at index \(index) this member has \(text)"
        guard let first = equalIndex.map({ $0 + 1 }), first <= index else { return fact }
        return "\(fact). The cause is "
            + (first == index ? "entry \(index)" : "one of the entries \(first) to \(index)")
    }

    private func difference(from opponents: [ComparisonTally.Peer]) -> Difference {
        Difference(text: detail(of: opponents.first?.id), sources: opponents.map(\.id))
    }
}
