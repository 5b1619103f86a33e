import MemberEngine
import MemberDriver
import Models
import RaftModel
import Storage
import StorageIO

/// The log's writer without its thread: it writes groups of batches with one sync each, on virtual
/// time.
extension Host {
    private static let idleAfter = 5 * Simulation.millisecond
    private static let retryAfter = Simulation.second

    func submit(_ batch: LogBatch, _ process: MemberProcess) {
        process.queue.append(batch)
        if process.writing.isEmpty { beginGroup(process) }
    }

    private func beginGroup(_ process: MemberProcess) {
        swap(&process.writing, &process.queue)
        let needsSync = process.writing.contains { $0.needsSync }
        let microseconds = needsSync ? simulator.conditions.syncMicroseconds : 10
        let delay = simulator.diskRandom.around(Int64(microseconds) * 1000) * diskSlowFactor
        simulator.schedule(.committed(slot, incarnation), after: delay)
    }

    /// Writes the whole group at once, at the time when the disk would be done. So a crash before
    /// it finds nothing of the group, and a fault at one of its calls leaves any part.
    func commitGroup() throws(Violation) {
        guard let process, let last = process.writing.last else { return }
        guard simulator.now >= diskStalledUntil else {
            return simulator.schedule(.committed(slot, incarnation), at: diskStalledUntil)
        }
        let segment = process.wal.segment.sequence
        let isSynced: Bool
        do throws(WALError) {
            isSynced = try process.group.commit(process.writing).isSynced
            if isSynced { markedDurable = (process.wal.segment, process.wal.markedBytes) }
        } catch {
            return try failed(error.storage, "\(error)")
        }
        if process.wal.segment.sequence != segment { simulator.coverage.count(.segmentCut) }
        process.writing.removeAll(keepingCapacity: true)
        let delay = process.hasWaitedForSpace ? max(0, diskFullUntil - simulator.now) : 0
        process.hasWaitedForSpace = false
        // As in a server, only syncs are reported.
        if isSynced, delay == 0 {
            try report(through: last.sequence)
        } else if isSynced {
            simulator.schedule(
                .reported(slot, incarnation, through: last.sequence), after: delay)
        }
        guard isRunning else { return }
        announceSpace()
        startJobs()
        if process.queue.isEmpty {
            simulator.schedule(.idle(slot, incarnation), after: Self.idleAfter)
        } else {
            beginGroup(process)
        }
    }

    /// Tells the driver that everything up to this batch is durable. In some runs the process is
    /// killed just before.
    func report(through sequence: UInt64) throws(Violation) {
        guard let process else { return }
        if simulator.crashes, simulator.diskRandom.below(4000) == 0 {
            simulator.coverage.count(.killedBeforeReport)
            kill()
            return restartLater()
        }
        ticksStalled = 0
        becameDurable(through: sequence)
        process.driver.persisted(through: sequence)
    }

    func becameDurable(through sequence: UInt64) {
        var count = 0
        for batch in submitted {
            guard batch.sequence <= sequence else { break }
            durable.write(
                snapshot: batch.snapshot, entries: batch.entries, hardState: batch.hardState)
            count += 1
        }
        submitted.removeFirst(count)
    }

    /// The log has had nothing to write for a while.
    func idle() throws(Violation) {
        guard let process, process.writing.isEmpty else { return }
        do throws(WALError) { try process.wal.markIdle() } catch {
            return try failed(error.storage, "\(error)")
        }
        announceSpace()
        startJobs()
        if process.isOutOfSpace {
            simulator.schedule(.idle(slot, incarnation), after: Self.retryAfter)
        }
    }

    // MARK: A stalled disk

    /// Whether the disk has stalled for so long that the member must have noticed.
    var isLongStalled: Bool { ticksStalled > max(10, simulator.conditions.electionTicks) + 1 }

    /// Called after each tick.
    func checkStall(_ process: MemberProcess) {
        let isWaiting =
            simulator.now < diskStalledUntil && !process.isOutOfSpace
            && process.engine.stopReason == nil && submitted.contains { !$0.entries.isEmpty }
        ticksStalled = isWaiting ? ticksStalled + 1 : 0
        guard isLongStalled else { return }
        simulator.coverage.count(.diskStalled)
        guard process.engine.isReadable || process.engine.isHealthy else { return }
        simulator.violation = Violation(
            "a stalled member says so", "\(id) serves after \(ticksStalled) ticks without a sync")
    }

    // MARK: Errors

    /// The errno of injected disk errors: EIO.
    static let diskErrorCode: Int32 = 5

    /// Whether a fault of the plan caused this error. The simulated disk does not fail in these
    /// ways by itself, so any other error means that kvd made a wrong call.
    func isInjected(_ error: StorageError) -> Bool {
        error.code == Self.diskErrorCode || error.isOutOfSpace
    }

    /// A call to the disk failed, and the process stops for it.
    func failed(_ error: StorageError?, _ reason: String) throws(Violation) {
        if storage.isPoweredOff {
            simulator.coverage.count(.powerLostInCall)
            losePower(keeping: .any)
        } else if let error, isInjected(error) {
            simulator.coverage.count(.memberStoppedByDisk)
            simulator.trace.note(simulator.now) { "\(id) stops: \(reason)" }
            kill()
        } else {
            throw Violation("disks that work are enough", "\(id): \(reason)")
        }
        restartLater()
    }

    // MARK: Segments

    /// Starts the segment jobs that are due.
    func startJobs() {
        guard let process else { return }
        if let job = process.wal.nextPreparation() { later(.prepare(job)) }
        if let job = process.wal.nextReserve() { later(.reserve(job)) }
        if let job = process.wal.nextRelease() { later(.release(job)) }
    }

    private func later(_ job: SegmentJob) {
        let delay = simulator.diskRandom.around(2 * Simulation.millisecond) * diskSlowFactor
        simulator.schedule(.segmentJob(slot, incarnation, job), after: delay)
    }

    func run(_ job: SegmentJob) throws(Violation) {
        guard let process else { return }
        let wal = process.wal
        switch job {
        case .prepare(let preparation):
            let made = make(preparation)
            wal.prepared(try? made.get(), by: preparation)
            note(made)
        case .reserve(let preparation):
            let made = make(preparation)
            wal.reserveMade((try? made.get()) != nil)
            note(made)
        case .release(let release):
            let before = wal.segmentCount
            wal.released(release.run())
            simulator.coverage.count(.segmentReleased, UInt64(before - wal.segmentCount))
        }
        if storage.isPoweredOff { return try failed(nil, "power failed") }
        announceSpace()
        guard !process.isOutOfSpace else { return }
        startJobs()
    }

    private func make(
        _ preparation: SegmentPreparation<SimulatedStorage>
    ) -> Result<PreparedSegment<SimulatedStorage>, StorageError> {
        do throws(StorageError) { return .success(try preparation.run()) } catch {
            return .failure(error)
        }
    }

    private func note(_ result: Result<PreparedSegment<SimulatedStorage>, StorageError>) {
        if case .failure(let error) = result, error.isOutOfSpace { ranOutOfSpace() }
    }

    // MARK: A full disk

    func setSpacePressure(_ pressure: SpacePressure) {
        if pressure != .none { simulator.coverage.count(.volumeShort) }
        process?.wal.setSpacePressure(pressure)
        startJobs()
    }

    func ranOutOfSpace() {
        guard let process, !process.isOutOfSpace else { return }
        process.isOutOfSpace = true
        simulator.coverage.count(.diskFull)
        process.driver.diskBecame(full: true)
        simulator.schedule(.idle(slot, incarnation), after: Self.retryAfter)
    }

    /// The log waits for space inside a call. Here the call gets space at once, and what it did is
    /// reported when the disk has space again.
    func waitForSpace() -> Bool {
        process?.hasWaitedForSpace = true
        storage.capacityBytes = nil
        return true
    }

    private func announceSpace() {
        guard let process, process.isOutOfSpace, simulator.now >= diskFullUntil,
            process.wal.hasRoom
        else { return }
        process.isOutOfSpace = false
        simulator.coverage.count(.diskBackAgain)
        process.driver.diskBecame(full: false)
    }
}
