import Platform
import RaftModel
import StorageIO
import Synchronization

/// The state and the work of the writer's thread.
final class LogWriterLoop<IO: FileStorage> {
    /// Bounds the memory of a group.
    private static var groupBytesMax: Int { 16 << 20 }
    /// Idle time before a marker is written.
    private static var idleAfter: Duration { .milliseconds(5) }

    let writer: LogWriter<IO>
    let wal: WAL<IO>
    private let group: GroupCommit<IO>
    let segmentWorker: SegmentWorker<IO>
    /// Archiving takes long, so it has its own thread.
    let archiveWorker: SegmentWorker<IO>?

    /// Whether `.outOfSpace` was reported without `.spaceIsBack` since.
    var isOutOfSpace = false
    /// Why the last preparation failed; nil if it succeeded. The log continues in its present
    /// segment.
    var preparationFailure: StorageError?
    /// Whether preparations wait for the next retry.
    var preparesLater: Bool { isOutOfSpace || preparationFailure != nil }
    /// When to retry after a full disk or a failed preparation.
    var retryAtNanoseconds: Int64 = 0
    /// When to retry archiving; nil if it did not fail.
    var archiveRetryAtNanoseconds: Int64?
    /// Whether a call has waited for space during this commit.
    var hasWaited = false

    init(_ writer: LogWriter<IO>, _ wal: WAL<IO>, _ voteRecord: VoteRecord<IO>?) {
        self.writer = writer
        self.wal = wal
        group = GroupCommit(wal, voteRecord)
        let queue = writer.queue
        let done: @Sendable (SegmentWorker<IO>.Outcome) -> Void = { outcome in
            queue.withLockAndWake { queue in
                queue.outcomes.append(outcome)
                queue.hasUpdates = true
            }
        }
        segmentWorker = SegmentWorker(named: "kvd-wal-segment", done: done)
        archiveWorker =
            wal.options.segmentArchive == nil
            ? nil : SegmentWorker(named: "kvd-wal-archive", .background, done: done)
    }

    func run() {
        wal.noteOutOfSpace = { [unowned self] in reportOutOfSpace($0) }
        wal.waitForSpace = { [unowned self] in waitForSpace() }
        do throws(WALError) {
            try group.begin()
            startJobs()
            while try step() {}
            // The workers stop first, because their jobs change the log's directory and `close`
            // releases its lock.
            stopWorkers()
            try wal.close()
        } catch {
            writer.queue.withLock { queue in
                queue.isDead = true
                queue.batches = []
                queue.bytes = 0
            }
            writer.onFailure(error)
            stopWorkers()
        }
    }

    private func stopWorkers() {
        segmentWorker.stop()
        archiveWorker?.stop()
    }

    private enum Work {
        case group([LogBatch], bytes: Int)
        case updates
        case timeout
        case stop
    }

    private func step() throws(WALError) -> Bool {
        switch nextWork() {
        case .stop: return false
        case .timeout: try markIdle()
        case .updates: processUpdates()
        case .group(let batches, let bytes):
            let isSynced = try commit(batches)
            writer.queue.withLock { $0.bytes -= bytes }
            guard writer.reportsUnsyncedBatches || isSynced else { break }
            // `nextWork` returns no empty group.
            writer.onDurable(batches[batches.count - 1].sequence)
        }
        reportSpace()
        startJobs()
        return true
    }

    /// Returns `.timeout` once when the log is idle. After that it waits for work, or for the next
    /// retry.
    private func nextWork() -> Work {
        writer.queue.wait(upTo: quietTime, orElse: .timeout) { queue in
            if queue.hasUpdates { return .updates }
            guard !queue.batches.isEmpty else {
                return queue.isStopping ? .stop : nil
            }
            return Self.takeGroup(&queue)
        }
    }

    /// How long to wait for work; nil for no limit.
    private var quietTime: Duration? {
        if !wal.isMarked { return Self.idleAfter }
        if preparesLater { return wal.options.retryAfter }
        return archiveRetryAtNanoseconds == nil ? nil : wal.options.archiveRetryAfter
    }

    /// Removes as many queued batches as fit into one group.
    private static func takeGroup(_ queue: inout LogWriter<IO>.Queue) -> Work {
        if queue.bytes <= groupBytesMax {
            let batches = queue.batches
            queue.batches = []
            queue.batches.reserveCapacity(batches.count)
            return .group(batches, bytes: batches.reduce(0) { $0 + $1.sizeBytes })
        }
        var bytes = 0
        var end = 0
        while end < queue.batches.count, bytes == 0 || bytes < groupBytesMax {
            bytes += queue.batches[end].sizeBytes
            end += 1
        }
        let batches = Array(queue.batches[..<end])
        queue.batches.removeFirst(end)
        return .group(batches, bytes: bytes)
    }

    /// Writes the idle marker, which begins a new segment if the current one is full.
    private func markIdle() throws(WALError) {
        let segment = wal.segment.sequence
        try wal.markIdle()
        writer.statistics.withLock { $0.segmentCount += wal.segment.sequence - segment }
    }

    /// Returns whether the group was synced.
    private func commit(_ batches: [LogBatch]) throws(WALError) -> Bool {
        hasWaited = false
        let start = MachineClock.monotonicNanoseconds
        let segment = wal.segment.sequence
        let summary = try group.commit(batches)
        let took = Duration.nanoseconds(MachineClock.monotonicNanoseconds - start)
        let isSlow = summary.isSynced && !hasWaited && took > LogWriterMetrics.slowSync
        writer.statistics.withLock { metrics in
            metrics.batchCount += UInt64(batches.count)
            metrics.entryCount += UInt64(summary.entryCount)
            metrics.groupCount += 1
            metrics.groupBatchesMax = max(metrics.groupBatchesMax, batches.count)
            metrics.segmentCount += wal.segment.sequence - segment
            if summary.isSynced { metrics.recordSync(took) }
            if isSlow { metrics.slowSyncCount += 1 }
        }
        if isSlow { writer.onEvent(.slowSync(took, bytes: summary.bytes)) }
        return summary.isSynced
    }
}
