import Cluster
import MemberEngine
import MemberDriver
import Models
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// What a member's `MemberDriver` asks of its owner. Everything takes virtual time, and everything
/// that leaves the member is checked.
extension Host: MemberIO {
    // MARK: Time

    var clocks: Clocks { Clocks(monotonic: monotonic, wall: wall) }

    func scheduleTurn() {
        let delay = simulator.diskRandom.between(
            1, Int64(simulator.conditions.turnMicroseconds))
        simulator.schedule(.turn(slot, incarnation), after: 1000 * delay)
    }

    func wait(_ duration: Duration, then: @escaping () -> Void) {
        simulator.schedule(.timer(slot, incarnation, then), after: duration.inNanoseconds)
    }

    // MARK: Disk

    func write(_ batch: LogBatch) {
        guard let process else { return }
        // A snapshot that replaces a damaged store can cover entries that are written after it.
        let entries = batch.entries.filter { $0.index > written.baseIndex }
        if let first = entries.first {
            if isLongStalled, !process.isOutOfSpace {
                simulator.violation = Violation(
                    "a stalled member takes no entries", "\(id) takes entry \(first.index)")
            }
            simulator.checking { () throws(Violation) in try checkRoom(for: entries, process) }
            let previousTerm = written.term(at: first.index - 1) ?? 0
            simulator.checking { () throws(Violation) in
                try simulator.checker.writes(entries, previousTerm: previousTerm, by: id)
            }
        }
        let isReplacing = written.write(
            snapshot: nil, entries: entries, hardState: batch.hardState)
        if isReplacing { simulator.coverage.count(.logTruncated) }
        submitted.append(
            SubmittedBatch(
                sequence: batch.sequence, entries: entries, hardState: batch.hardState))
        submit(batch, process)
    }

    func releaseLog(through index: UInt64) {
        process?.wal.release(through: index)
        startJobs()
    }

    func run<Result: Sendable>(
        _ kind: FileJob, _ job: @escaping @Sendable () -> Result, then: @escaping (Result) -> Void
    ) {
        guard let process else { return }
        let work: MemberProcess.Job = {
            let result = job()
            return { then(result) }
        }
        // The server runs these jobs on other threads, because a snapshot may take a minute.
        if kind == .noteAppliedIndex || kind == .upkeep {
            let delay = simulator.diskRandom.around(Simulation.millisecond) * diskSlowFactor
            return simulator.schedule(.indexJob(slot, incarnation, work), after: delay)
        }
        if kind == .takeSnapshot, process.engine.state.lacksKeys {
            process.keyDropsCount += 1
            simulator.coverage.count(.keysDropped)
        }
        if kind == .readLog { return scheduleLogRead(work) }
        process.jobs.append((kind, work))
        if process.jobs.count == 1 { beginFileJob(kind) }
    }

    private func beginFileJob(_ kind: FileJob) {
        let delay =
            switch kind {
            case .saveSnapshot: simulator.diskRandom.around(20 * Simulation.millisecond)
            case .writeNote, .noteAppliedIndex, .upkeep, .readLog:
                simulator.diskRandom.around(Simulation.millisecond)
            case .findSnapshot: 20_000 as Int64
            case .takeSnapshot: snapshotDelay
            }
        // A job that began on a slow disk must end before the cluster has to be at rest.
        let slowed = min(delay * diskSlowFactor, 60 * Simulation.second)
        simulator.schedule(.fileJob(slot, incarnation), after: slowed)
    }

    /// Draws the time in which a leader's snapshot arrives or is made a file. It may be longer than
    /// an election timeout.
    var snapshotDelay: Int64 {
        let ticks = 3 * Int64(simulator.conditions.electionTicks)
        let ticksMax = simulator.diskRandom.chance(percent: 30) ? ticks : 0
        return simulator.diskRandom.between(0, 1 + ticksMax * 100) * Simulation.millisecond
    }

    /// Runs the first of the process's file jobs.
    func runFileJob() throws(Violation) {
        guard let process, let job = process.jobs.first else { return }
        let finish = job.run()
        guard !storage.isPoweredOff else { return try failed(nil, "power failed") }
        // Before the job is removed, so that a job that this adds waits for its turn.
        finish()
        process.jobs.removeFirst()
        if let next = process.jobs.first { beginFileJob(next.kind) }
    }

    func run(_ job: MemberProcess.Job) throws(Violation) {
        let finish = job()
        guard !storage.isPoweredOff else { return try failed(nil, "power failed") }
        finish()
    }

    // MARK: Peers

    func send(_ messages: [Message]) {
        guard let process else { return }
        for message in messages {
            guard maySend(message, process) else { continue }
            simulator.checking { () throws(Violation) in
                try simulator.checker.sends(message, durable: durable)
            }
            noteSizes(in: message, process)
            simulator.send(message, from: slot)
        }
    }

    func membersChanged(_ others: [Member]) {
        guard let process else { return }
        process.hasMetAll = false
        simulator.checking { () throws(Violation) in
            try simulator.checker.hasMembers(process.engine)
        }
    }

    /// Each message has its claim, as a POST has.
    func disconnect(_ member: MemberID) { process?.hasDisconnected = true }

    func tellClaim(to member: MemberID) {}

    func askMembers(of member: Member, then: @escaping ([Member]?) -> Void) {
        wait(.milliseconds(1)) { then([member]) }
    }

    func askVersions(
        of members: [Member], then: @escaping ([MemberID: MemberVersions?]) -> Void
    ) {
        var versions: [MemberID: MemberVersions?] = [:]
        for member in members {
            let isEtcd = simulator.slot(of: member.id).map { simulator.hosts[$0].runsEtcd } == true
            versions.updateValue(
                MemberVersions(server: isEtcd ? SemanticVersion(3, 5) : .served, cluster: nil),
                forKey: member.id)
        }
        simulator.schedule(
            .timer(slot, incarnation) { then(versions) },
            after: simulator.network.delay(simulator.conditions))
    }

    // MARK: Clients

    func deliver(answers: [(Ticket, Outcome)], changes: StateChanges) {
        guard let process else { return }
        for case (_, .applied(_, let at)) in answers {
            acknowledgedIndex = max(acknowledgedIndex, at.raftIndex)
            guard let fault = loneRestart.take() else { continue }
            let restart = { [self] in simulator.restartAlone(self, fault) }
            simulator.schedule(.timer(slot, incarnation, restart), after: 0)
        }
        func isForPort(_ ticket: Ticket) -> Bool {
            ticket.connection < SimulatedPort.connectionsEnd
        }
        process.port?.deliver(answers: answers.filter { isForPort($0.0) }, changes: changes)
        let revision = process.engine.state.v3.outline.revision
        let earlier = exchange(&process.deliveredRevision, with: revision) ?? revision
        simulator.checking { () throws(Violation) in
            guard revision <= earlier || !changes.v3Histories.isEmpty else {
                throw Violation("watchers hear of each revision", "\(id) withholds \(revision)")
            }
            for (ticket, outcome) in answers where !isForPort(ticket) {
                try simulator.receive(outcome, ticket, from: self)
            }
            guard !changes.isEmpty else { return }
            for workload in simulator.workloads { try workload.receive(changes, from: self) }
        }
    }

    func refuseClients() {
        guard let process else { return }
        process.refusesClients = true
        process.port?.stop()
        for workload in simulator.workloads { workload.lost(self) }
    }

    func discard(_ content: [Garbage]) {}

    // MARK: Ends and events

    func stop(for reason: StopReason) {
        if reason == .removedFromCluster {
            simulator.schedule(.end(slot, incarnation), after: 0)
        } else if reason == .majorityRunsEtcd3, simulator.conditions.swapMilliseconds > 0 {
            stopBesideEtcd()
        } else {
            simulator.violation = Violation(
                "nothing unknown is committed", "\(id) stops: \(reason)")
        }
    }

    func note(_ event: MemberEvent) {
        guard let process else { return }
        switch event {
        case .logHandedOver:
            simulator.checking { () throws(Violation) in try check(process) }
        case .snapshotInstalled(let metadata, let sequence):
            written.write(snapshot: metadata, entries: [], hardState: nil)
            // The snapshot's record carries the number of the batch before it, whose sync does not
            // make the record durable. So it counts from its own batch on.
            submitted.append(SubmittedBatch(sequence: sequence, snapshot: metadata))
            process.lastTurn = nil
            process.installedSnapshotsCount += 1
            if exchange(&hasDiverged, with: false) { simulator.coverage.count(.storeReplaced) }
            simulator.coverage.count(.snapshotInstalled)
            if simulator.crashes, simulator.diskRandom.chance(percent: 25) {
                crashWhileInstalling()
            }
        case .snapshotSaved(let saved):
            simulator.coverage.count(.snapshotSaved)
            simulator.checking { () throws(Violation) in
                try simulator.checker.saves(
                    nodeCount: saved.nodeCount, at: saved.metadata.index, by: id)
            }
            simulator.trace.note(simulator.now) {
                "\(id) has saved a snapshot at \(saved.metadata.index)"
            }
        case .snapshotFailed(let error) where error.isFailedReadBack:
            simulator.violation = Violation(
                "snapshots read back as they were written", "\(id): \(error)")
        case .snapshotFailed: simulator.coverage.count(.snapshotFailed)
        case .logRead(let error): noteLogRead(error)
        case .stateIsVoid where hasDiverged: break
        // A member without an import has got etcd's entries from the log, and fetches the keys.
        case .stateIsVoid
        where !process.engine.state.usesV3
            && simulator.scenario.profile.has(.etcdImport):
            isVoid = true
        case .stateIsVoid:
            simulator.violation = Violation(
                "equal stores", "\(id) finds that its store differs from the others'")
        case .rejoined: hasBitRot = false
        }
    }

    /// Checks the member after it has handed its turn's batches to the log.
    private func check(_ process: MemberProcess) throws(Violation) {
        let engine = process.engine
        let term = engine.term
        if engine.waitsForSnapshot { simulator.coverage.count(.snapshotHeldWrites) }
        if engine.leader != .none { leaderSeenAt = simulator.now }
        if engine.isLeader, lastTermLed < term {
            lastTermLed = term
            simulator.checker.expiry.leads(term: term, startedAt: startedAt)
            simulator.trace.note(simulator.now) { "\(id) leads term \(term)" }
            try simulator.checker.leads(id, term: term, log: written)
        }
        if engine.firstLogIndex != process.firstLogIndex {
            if process.firstLogIndex > 0 { simulator.coverage.count(.logCompacted) }
            process.firstLogIndex = engine.firstLogIndex
        }
        let commit = engine.commitIndex
        let applied = engine.appliedIndex
        if commit > knownCommit {
            let before = simulator.checker.reference.membership(at: knownApplied)
            let simulator = simulator
            try simulator.checker.commits(commit, known: knownCommit, by: engine, log: written) {
                simulator.isDurable($0, $1, before: before, after: $2)
            }
            knownCommit = commit
            for entry in exchange(&simulator.checker.newEntries, with: []) {
                for workload in simulator.workloads { try workload.committed(entry) }
            }
        }
        try checkLimits(process)
        try checkTakeover(process)
        if engine.state.isWithinEntry {
            let isOfV3 = engine.state.v3.isWithinCommand
            simulator.coverage.count(isOfV3 ? .deletionResumed : .expiryResumed)
        }
        guard applied != knownApplied else { return }
        if !hasDiverged { try simulator.checker.hasState(engine) }
        knownApplied = applied
        simulator.coverage.count(.storesCompared)
        simulator.addToFingerprint(applied ^ engine.state.contentHash)
    }
}
