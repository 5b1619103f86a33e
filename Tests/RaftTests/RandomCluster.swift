import Models
import Platform
import RaftModel

@testable import Raft

/// A whole cluster with its disks and network, driven by one seed. `Judge` checks it after every
/// step.
///
/// Each seed draws its own conditions: which messages are lost, delayed or repeated, how the
/// network is partitioned, how slow disks are, how often members crash (which tears or loses what
/// is not durable), whether members join and leave, and which features are on.
struct RandomCluster {
    struct RunConditions {
        var lossPercent: Int
        var repeatPercent: Int
        var delayMax: Int
        var partitionPerMille: Int
        var crashPerMille: Int
        var leaderCrashPerMille: Int
        /// Cuts a new leader off within `cutDelayMax` steps.
        var cutLeaderPercent: Int
        var cutDelayMax: Int
        /// Cuts a leader off when it gets an answer before it has committed an entry of its term.
        var cutOnAnswerPercent: Int
        /// Restarts a voter right after its vote is durable.
        var crashVoterPercent: Int
        var restartPercent: Int
        var electionTicks: Int
        var messageBytesMax: Int
        var diskPercent: Int
        var proposalPercent: Int
        var confChangePerMille: Int
        var transferPerMille: Int
        var featuresPerMille: Int
        var compactionPerMille: Int
        /// A crashing member loses the end of its log, even if it was durable. Hits one member at a
        /// time.
        var rotPercent: Int

        init(_ random: inout SplitMix64) {
            lossPercent = random.pick([0, 2, 10, 40])
            repeatPercent = random.pick([0, 5, 20])
            delayMax = random.pick([1, 3, 10, 30])
            partitionPerMille = random.pick([0, 5, 20])
            crashPerMille = random.pick([0, 2, 10, 30])
            leaderCrashPerMille = random.pick([0, 0, 20, 60])
            cutLeaderPercent = random.pick([0, 0, 50, 90])
            cutDelayMax = random.pick([1, 10, 40])
            cutOnAnswerPercent = random.pick([0, 0, 20, 50])
            crashVoterPercent = random.pick([0, 0, 0, 50])
            restartPercent = random.pick([3, 20, 60])
            electionTicks = random.pick([10, 10, 4, 2])
            messageBytesMax = random.pick([1, 100, 1000])
            diskPercent = random.pick([5, 20, 60, 100])
            proposalPercent = random.pick([5, 30, 80])
            confChangePerMille = random.pick([0, 0, 10, 40])
            transferPerMille = random.pick([0, 5])
            featuresPerMille = random.pick([0, 0, 5])
            compactionPerMille = random.pick([0, 10, 50])
            rotPercent = random.pick([0, 30, 80])
        }

        /// No faults, so that all members must agree in the end.
        static func calm() -> RunConditions {
            var random = SplitMix64(seed: 0)
            var conditions = RunConditions(&random)
            (conditions.lossPercent, conditions.repeatPercent, conditions.delayMax) = (0, 0, 1)
            (conditions.partitionPerMille, conditions.crashPerMille) = (0, 0)
            conditions.diskPercent = 100
            (conditions.proposalPercent, conditions.confChangePerMille) = (0, 0)
            (conditions.transferPerMille, conditions.featuresPerMille) = (0, 0)
            (conditions.leaderCrashPerMille, conditions.restartPercent) = (0, 100)
            (conditions.cutLeaderPercent, conditions.crashVoterPercent) = (0, 0)
            conditions.cutOnAnswerPercent = 0
            (conditions.compactionPerMille, conditions.rotPercent) = (0, 0)
            return conditions
        }
    }

    struct Member {
        var raft: Raft
        var disk: TestDisk
        var batches: [Raft.PersistBatch] = []
        var appliedIndex: UInt64
        var state: UInt64
        var knownCommit: UInt64 = 0
        var isDown = false
        var group = 0
        /// The last term that the member led, and the step at which it is cut off.
        var ledTerm: UInt64 = 0
        var cutAt: Int?
        /// The member's disk before it lost entries, until they are restored.
        var lost: TestDisk?
    }

    struct Flight {
        var due: Int
        var message: Message
    }

    struct Delivery {
        var due: Int
        var leader: Int
        var follower: MemberID
    }

    var random: SplitMix64
    var conditions: RunConditions
    var features = Raft.Features.kvd
    var members: [Member] = []
    var network: [Flight] = []
    var deliveries: [Delivery] = []
    var judge: Judge
    var now = 0
    var proposals: UInt64 = 0
    /// The last committed entry when each read was requested.
    var reads: [UInt64: UInt64] = [:]
    var lastRead: UInt64 = 0
    var readsAnswered = 0
    var rejoinsBegun = 0
    /// A digest of the run, which must be equal for two runs of a seed.
    var trace: UInt64 = 0

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        conditions = RunConditions(&random)
        if random.chance(percent: 50) { features = .etcd23 }
        let voters = random.pick([1, 3, 3, 3, 4, 5, 5])
        let spares = conditions.confChangePerMille > 0 ? 2 : 0
        let first = TestDisk.bootstrapped(voters)
        judge = Judge(first.entries)
        for position in 0..<voters + spares {
            let disk = position < voters ? first : TestDisk(snapshot: Snapshot())
            members.append(started(position, disk))
        }
    }

    func started(_ position: Int, _ disk: TestDisk) -> Member {
        var configuration = Raft.Configuration(
            id: MemberID(UInt64(position) + 1), electionTicks: conditions.electionTicks,
            seed: UInt64(now) &* 1000 &+ UInt64(position))
        configuration.features = features
        configuration.messageBytesMax = conditions.messageBytesMax
        configuration.inFlightMessagesMax = 4
        configuration.committedBytesMax = 300
        let state = disk.snapshot.data.isEmpty ? 0 : Raft.number(from: disk.snapshot.data) ?? 0
        return Member(
            raft: Raft(configuration, restored: disk.restored), disk: disk,
            appliedIndex: disk.snapshot.metadata.index, state: state)
    }

    // MARK: A step

    mutating func step() throws(Violation) {
        now += 1
        injectFaults()
        for i in members.indices where !members[i].isDown {
            if random.chance(percent: 30) { members[i].raft.tick() }
            act(on: i)
            try pump(i)
            try writeSome(i)
        }
        try deliverDue()
    }

    /// Injects crashes, restarts and partitions.
    private mutating func injectFaults() {
        for i in members.indices {
            if members[i].isDown {
                if random.chance(percent: conditions.restartPercent) {
                    restart(i)
                }
                continue
            }
            let isLeader = members[i].raft.isLeader
            let extra = isLeader ? conditions.leaderCrashPerMille : 0
            if random.chance(perMille: conditions.crashPerMille + extra) { crash(i) }
        }
        for i in members.indices where members[i].cutAt == now {
            members[i].cutAt = nil
            cutOff(i)
        }
        let isCutting = conditions.cutLeaderPercent + conditions.cutOnAnswerPercent > 0
        if isCutting, random.chance(percent: 1) {
            for i in members.indices { members[i].group = 0 }
        }
        guard random.chance(perMille: conditions.partitionPerMille) else { return }
        let isHealing = random.chance(percent: 50)
        for i in members.indices { members[i].group = isHealing ? 0 : random.below(2) }
    }

    private mutating func cutOff(_ i: Int) {
        for j in members.indices { members[j].group = i == j ? 1 : 0 }
    }

    /// The disk keeps the batches in progress up to some record and loses the rest.
    private mutating func crash(_ i: Int) {
        let records = members[i].batches.reduce(0) { $0 + TestDisk.recordCount(of: $1) }
        var left = random.below(records + 1)
        for batch in members[i].batches where left > 0 {
            members[i].disk.write(batch, records: left)
            left -= TestDisk.recordCount(of: batch)
        }
        members[i].batches = []
        members[i].isDown = true
        if canRot(i), random.chance(percent: conditions.rotPercent) {
            members[i].lost = members[i].disk
            members[i].disk.loseEntries(1 + random.below(members[i].disk.entries.count))
            rejoinsBegun += 1
        }
    }

    /// Only one member may have lost entries, and an etcd 2.x leader cannot restore them.
    private func canRot(_ i: Int) -> Bool {
        features == .kvd && conditions.featuresPerMille == 0 && conditions.confChangePerMille == 0
            && members.count > 2 && members.allSatisfy { $0.lost == nil }
            && !members[i].disk.entries.isEmpty
    }

    private mutating func restart(_ i: Int) {
        let lost = members[i].lost
        members[i] = started(i, members[i].disk)
        members[i].lost = lost
    }

    private mutating func writeSome(_ i: Int) throws(Violation) {
        guard !members[i].batches.isEmpty, random.chance(percent: conditions.diskPercent) else {
            return
        }
        let count = 1 + random.below(members[i].batches.count)
        for batch in members[i].batches.prefix(count) {
            members[i].disk.write(batch)
            guard let snapshot = batch.snapshot else { continue }
            members[i].appliedIndex = snapshot.metadata.index
            members[i].state = Raft.number(from: snapshot.data) ?? 0
            try judge.isInState(
                members[i].state, after: members[i].appliedIndex, member: members[i].raft.id)
        }
        let votes = members[i].batches.prefix(count).contains {
            $0.hardState.map { $0.vote != .none && $0.vote != members[i].raft.id } ?? false
                && $0.entries.isEmpty && $0.needsSync
        }
        let last = members[i].batches[count - 1].sequence
        members[i].batches.removeFirst(count)
        members[i].raft.persisted(through: last)
        try pump(i)
        if votes, random.chance(percent: conditions.crashVoterPercent) { restart(i) }
    }

    private mutating func deliverDue() throws(Violation) {
        let due = network.filter { $0.due <= now }
        network.removeAll { $0.due <= now }
        for flight in due {
            let (from, to) = (position(flight.message.from), position(flight.message.to))
            guard !members[to].isDown, members[from].group == members[to].group else { continue }
            members[to].raft.step(flight.message)
            try pump(to)
            let raft = members[to].raft
            if flight.message.kind == .appendResponse, raft.isLeader,
                raft.commitIndex < raft.termStartIndex,
                random.chance(percent: conditions.cutOnAnswerPercent)
            {
                cutOff(to)
            }
        }
        for delivery in deliveries where delivery.due <= now && !members[delivery.leader].isDown {
            members[delivery.leader].raft.snapshotReported(
                for: delivery.follower, succeeded: random.chance(percent: 70))
            try pump(delivery.leader)
        }
        deliveries.removeAll { $0.due <= now }
    }

    func position(_ id: MemberID) -> Int { Int(id.rawValue) - 1 }

    // MARK: Owners

    /// Issues requests of clients and operators.
    private mutating func act(on i: Int) {
        let isLeader = members[i].raft.isLeader
        if random.chance(percent: isLeader ? conditions.proposalPercent : 1) {
            var entries: [Entry] = []
            for _ in 0...random.below(3) {
                proposals += 1
                entries.append(Entry(data: Raft.bytes(of: proposals)))
            }
            try? members[i].raft.propose(entries)
        }
        if conditions.proposalPercent > 0, random.chance(percent: 3) {
            lastRead += 1
            reads[lastRead] = judge.committedCount
            members[i].raft.readIndex(context: lastRead)
        }
        if isLeader, random.chance(perMille: conditions.confChangePerMille) { changeMembers(i) }
        if isLeader, random.chance(perMille: conditions.transferPerMille) {
            let target = MemberID(UInt64(random.below(members.count)) + 1)
            try? members[i].raft.transferLeadership(to: target)
        }
        if random.chance(perMille: conditions.featuresPerMille) {
            members[i].raft.setFeatures(random.pick([.kvd, .etcd23]))
        }
        if random.chance(perMille: conditions.partitionPerMille) {
            members[i].raft.unreachable(MemberID(UInt64(random.below(members.count)) + 1))
        }
        if random.chance(perMille: conditions.compactionPerMille) { compact(i) }
    }

    private mutating func changeMembers(_ i: Int) {
        let member = MemberID(UInt64(random.below(members.count)) + 1)
        let isMember = members[i].raft.isMember(member)
        // If one of two members is removed, the other may not learn that the removal is committed,
        // and would need its vote. See `Raft.leave()`.
        guard !isMember || members[i].raft.confState.members.count > 2 else { return }
        try? members[i].raft.propose(
            ConfChange(kind: isMember ? .remove : .add, member: member))
    }

    private func snapshot(of i: Int) -> Snapshot? {
        let index = members[i].raft.appliedIndex
        guard index == members[i].appliedIndex, let term = members[i].raft.term(at: index) else {
            return nil
        }
        return Snapshot(
            data: Raft.bytes(of: members[i].state),
            metadata: SnapshotMetadata(
                confState: members[i].raft.confState, index: index, term: term))
    }

    private mutating func compact(_ i: Int) {
        guard let snapshot = snapshot(of: i), snapshot.metadata.index > 0 else { return }
        members[i].disk.compact(to: snapshot)
        let tail = UInt64(random.below(6))
        members[i].raft.compact(through: max(snapshot.metadata.index, tail) - tail)
    }

    // MARK: Effects

    mutating func pump(_ i: Int) throws(Violation) {
        while let ready = members[i].raft.takeReady() {
            if let batch = ready.persist {
                try judge.writes(batch, by: members[i].raft)
                members[i].batches.append(batch)
            }
            try look(at: i)
            for message in ready.messages {
                try judge.sends(message, disk: members[i].disk)
                send(message)
            }
            try apply(ready.committed, on: i)
            for read in ready.readStates { try check(read, on: i) }
            for wanted in ready.snapshotsWanted { sendSnapshot(from: i, to: wanted.member) }
        }
        try look(at: i)
        if members[i].lost != nil, !members[i].raft.isRejoining {
            (members[i].lost, members[i].disk.isRejoining) = (nil, false)
        }
    }

    private mutating func look(at i: Int) throws(Violation) {
        if members[i].raft.isLeader {
            try judge.leads(members[i].raft)
            if members[i].ledTerm < members[i].raft.term {
                members[i].ledTerm = members[i].raft.term
                if random.chance(percent: conditions.cutLeaderPercent) {
                    members[i].cutAt = now + 1 + random.below(conditions.cutDelayMax)
                }
            }
        }
        let known = members[i].knownCommit
        guard members[i].raft.commitIndex > known else { return }
        try judge.commits(
            members[i].raft, known: known, disks: members.map(\.disk), lost: members.map(\.lost))
        members[i].knownCommit = members[i].raft.commitIndex
    }

    private mutating func apply(_ entries: [Entry], on i: Int) throws(Violation) {
        for entry in entries {
            guard entry.index == members[i].appliedIndex + 1 else {
                throw Violation(
                    "entries in order",
                    "\(i + 1) is handed \(entry.index) at \(members[i].appliedIndex)")
            }
            members[i].appliedIndex = entry.index
            members[i].state = Judge.state(after: entry, from: members[i].state)
            try judge.isInState(members[i].state, after: entry.index, member: members[i].raft.id)
            trace = trace &* 31 &+ members[i].state &+ UInt64(i)
            guard entry.kind == .confChange else { continue }
            let change = try? entry.data.withUnsafeBytes { try ConfChange.decode($0) }
            members[i].raft.applyConfChange(change)
        }
        if let last = entries.last { members[i].raft.applied(through: last.index) }
    }

    /// A read sees everything that was committed when it was requested.
    private mutating func check(_ read: Raft.ReadState, on i: Int) throws(Violation) {
        let needed = reads[read.context] ?? 0
        guard read.index >= needed else {
            throw Violation(
                "linearizable reads",
                "\(i + 1) reads at \(read.index), but \(needed) was committed")
        }
        readsAnswered += 1
    }

    private mutating func send(_ message: Message) {
        trace = trace &* 31 &+ message.index &+ message.term &* 7 &+ message.to.rawValue
        guard network.count < 400, !random.chance(percent: conditions.lossPercent) else { return }
        network.append(Flight(due: now + 1 + random.below(conditions.delayMax), message: message))
        if random.chance(percent: conditions.repeatPercent) { send(message) }
    }

    private mutating func sendSnapshot(from i: Int, to follower: MemberID) {
        if let snapshot = snapshot(of: i), random.chance(percent: 90),
            let message = members[i].raft.sendSnapshot(snapshot, to: follower)
        {
            send(message)
        }
        deliveries.append(
            Delivery(due: now + 1 + random.below(20), leader: i, follower: follower))
    }

    // MARK: The end

    /// Without more faults, all members must reach the same state.
    mutating func settle() throws(Violation) {
        let electionTicks = conditions.electionTicks
        conditions = .calm()
        for i in members.indices { members[i].cutAt = nil }
        (conditions.electionTicks, conditions.messageBytesMax) = (electionTicks, 1000)
        for i in members.indices {
            if members[i].isDown { restart(i) }
            members[i].group = 0
            // With etcd 2.x features, a member can stay at a higher term than the leader forever.
            members[i].raft.setFeatures(.kvd)
        }
        features = .kvd
        // A member that is far behind may get only one entry a message.
        for _ in 0..<8000 {
            try step()
            if isSettled { return }
        }
        let lines = members.map {
            "\($0.raft.id) \($0.raft.role) \($0.raft.term) \($0.raft.commitIndex)"
                + " \($0.raft.lastIndex) of \($0.raft.confState.members)"
                + ($0.raft.isLeader ? " \($0.raft.memberStatuses)" : "")
        }
        throw Violation("liveness", "\(lines.joined(separator: "; "))")
    }

    private var isSettled: Bool {
        // A removed leader may never learn that it was removed.
        guard
            let leader = members.filter(\.raft.isLeader).max(by: { $0.raft.term < $1.raft.term })
        else { return false }
        guard leader.raft.commitIndex == leader.raft.lastIndex else { return false }
        let voters = leader.raft.confState.members
        return voters.allSatisfy { voter in
            let member = members[position(voter)]
            return member.raft.leader == leader.raft.id
                && member.appliedIndex == leader.raft.lastIndex && member.state == leader.state
                && member.disk.lastIndex == leader.raft.lastIndex
        }
    }
}
