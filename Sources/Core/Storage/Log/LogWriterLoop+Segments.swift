import Platform
import StorageIO
import Synchronization

/// Background jobs on segments, and the handling of a full disk.
extension LogWriterLoop {
    func startJobs() {
        if !preparesLater || isTimeToRetry {
            // No new segment would repeat a release that has failed.
            if preparesLater { wal.mayRelease = true }
            if let preparation = wal.nextPreparation() {
                segmentWorker.submit(.prepare(preparation))
            }
            if let reserve = wal.nextReserve() { segmentWorker.submit(.reserve(reserve)) }
        }
        if let release = wal.nextRelease() { segmentWorker.submit(.release(release)) }
        guard let archiveWorker, MachineClock.monotonicNanoseconds >= archiveRetryAtNanoseconds ?? 0
        else { return }
        if let archiving = wal.takeArchiving() { archiveWorker.submit(.archive(archiving)) }
    }

    private var isTimeToRetry: Bool {
        let now = MachineClock.monotonicNanoseconds
        guard now >= retryAtNanoseconds else { return false }
        postponeRetry()
        return true
    }

    private func postponeRetry() {
        retryAtNanoseconds = Self.time(after: wal.options.retryAfter)
    }

    private static func time(after pause: Duration) -> Int64 {
        MachineClock.monotonicNanoseconds + pause.inNanoseconds
    }

    /// Processes the results of finished jobs, and the released index.
    func processUpdates() {
        let (outcomes, released, pressure) = writer.queue.withLock { queue in
            queue.hasUpdates = false
            defer { queue.outcomes = [] }
            return (queue.outcomes, queue.releasedIndex, queue.spacePressure)
        }
        wal.release(through: released)
        wal.setSpacePressure(pressure)
        for outcome in outcomes { handle(outcome) }
    }

    /// Reports that the disk has space again. Must not be called while a call waits for space.
    func reportSpace() {
        guard isOutOfSpace, wal.hasRoom else { return }
        setOutOfSpace(false)
        writer.onEvent(.spaceIsBack)
    }

    private func handle(_ outcome: SegmentWorker<IO>.Outcome) {
        switch outcome {
        case .prepared(let result, let preparation):
            wal.prepared(try? result.get(), by: preparation)
            handlePreparation(result)
        case .reserved(let result):
            wal.reserveMade((try? result.get()) != nil)
            handlePreparation(result)
        case .released(let outcome): handle(outcome)
        case .archived(let result, let archiving): handle(result, of: archiving)
        }
    }

    private func handle(_ result: Result<Int, ArchiveError>, of archiving: SegmentArchiving<IO>) {
        wal.archived(result, by: archiving)
        switch result {
        case .success(let size):
            archiveRetryAtNanoseconds = nil
            writer.statistics.withLock { $0.archivedCount += 1 }
            writer.onEvent(.segmentArchived(archiving.segment.description, bytes: size))
        case .failure(let error):
            archiveRetryAtNanoseconds = Self.time(after: wal.options.archiveRetryAfter)
            writer.statistics.withLock { $0.archiveFailureCount += 1 }
            writer.onEvent(.archiveFailed(error.description))
        }
    }

    /// Delays the retry of a failed preparation, which would otherwise repeat in a busy loop.
    private func handlePreparation(_ result: Result<PreparedSegment<IO>, StorageError>) {
        switch result {
        case .success: preparationFailure = nil
        case .failure(let error):
            postponeRetry()
            let wasReported = preparationFailure.map { !$0.isOutOfSpace } ?? false
            preparationFailure = error
            if error.isOutOfSpace { return wal.noteShortOfSpace() }
            if !wasReported { writer.onEvent(.segmentNotPrepared(error)) }
        }
    }

    private func handle(_ outcome: SegmentRelease<IO>.Outcome) {
        reportUnarchived(outcome)
        wal.released(outcome)
        if let error = outcome.error { writer.onReleaseFailure.closure?(error) }
        let recycledCount = outcome.gone.count { $0.recycledPath != nil }
        writer.statistics.withLock { metrics in
            metrics.recycledCount += UInt64(recycledCount)
            metrics.removedCount += UInt64(outcome.gone.count - recycledCount)
        }
        for gone in outcome.gone {
            let name = gone.segment.description
            writer.onEvent(
                gone.recycledPath == nil ? .segmentRemoved(name) : .segmentRecycled(name))
        }
    }

    /// Reports segments that were released without having been archived.
    private func reportUnarchived(_ outcome: SegmentRelease<IO>.Outcome) {
        guard let archive = wal.options.segmentArchive else { return }
        for gone in outcome.gone where gone.segment.sequence >= wal.archivedEnd {
            writer.statistics.withLock { $0.archiveFailureCount += 1 }
            writer.onEvent(
                .archiveFailed(
                    "segment \(gone.segment) was released and is not in \(archive): more than "
                        + "\(WAL<IO>.unarchivedMax) were waiting, or the disk was nearly full. "
                        + "Make that directory writable; no moment after it can be restored "
                        + "without a newer snapshot."))
        }
    }

    func reportOutOfSpace(_ error: StorageError) {
        postponeRetry()
        wal.noteShortOfSpace()
        guard !isOutOfSpace else { return }
        setOutOfSpace(true)
        writer.onEvent(.outOfSpace(error))
    }

    private func setOutOfSpace(_ isFull: Bool) {
        isOutOfSpace = isFull
        writer.statistics.withLock { $0.isOutOfSpace = isFull }
    }

    /// Waits for the next retry, or for a finished job that may have freed space. Returns false if
    /// the writer stops.
    func waitForSpace() -> Bool {
        hasWaited = true
        startJobs()
        let continues = writer.queue.wait(upTo: wal.options.retryAfter, orElse: true) { queue in
            if queue.isStopping { return false }
            return queue.hasUpdates ? true : nil
        }
        processUpdates()
        startJobs()
        return continues
    }
}
