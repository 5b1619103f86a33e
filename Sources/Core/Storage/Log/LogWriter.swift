import Platform
public import StorageIO
import Synchronization

/// The thread that writes and syncs the log.
///
/// It makes group commits: it writes all waiting batches as one, syncs once, and calls `onDurable`
/// with the last sequence. New batches queue up meanwhile. After a few idle milliseconds it writes
/// a marker. Other threads (`SegmentWorker`) prepare, release and archive segments.
///
/// An error ends the thread after one call of `onFailure`. The member must stop then, because the
/// state of the disk is unknown. A full disk does not end the thread: it reports `.outOfSpace` and
/// writes into the reserve. When the reserve is full, too, the thread keeps the queue and tries
/// again every second.
///
/// All methods are thread-safe. The closures run on the writer's thread, so they must be quick.
public final class LogWriter<IO: FileStorage>: Sendable {
    struct Queue {
        var batches: [LogBatch] = []
        var bytes = 0
        var isStopping = false
        var isDead = false
        var releasedIndex: UInt64 = 0
        var spacePressure = SpacePressure.none
        /// Whether there is work other than batches.
        var hasUpdates = false
        var outcomes: [SegmentWorker<IO>.Outcome] = []
    }

    let queue: SleepingLock<Queue>
    let statistics = Mutex(LogWriterMetrics())
    let reportsUnsyncedBatches: Bool
    let onDurable: @Sendable (UInt64) -> Void
    let onFailure: @Sendable (WALError) -> Void
    let onEvent: @Sendable (LogEvent) -> Void
    private let thread = Mutex<WorkerThread?>(nil)
    let onReleaseFailure = ClosureSlot<@Sendable (StorageError) -> Void>()

    /// Starts the thread, which takes over `wal` and `voteRecord`. A new term or vote is durable in
    /// both before `onDurable` reports it.
    ///
    /// - Parameter reportsUnsyncedBatches: whether `onDurable` is also called for batches that
    ///   need no sync. If not, the report of the next sync covers them.
    public init(
        wal: sending WAL<IO>, voteRecord: VoteRecord<IO>? = nil,
        reportsUnsyncedBatches: Bool = true,
        onDurable: @escaping @Sendable (_ sequence: UInt64) -> Void,
        onFailure: @escaping @Sendable (WALError) -> Void,
        onEvent: @escaping @Sendable (LogEvent) -> Void = { _ in }
    ) {
        queue = SleepingLock(Queue())
        self.reportsUnsyncedBatches = reportsUnsyncedBatches
        self.onDurable = onDurable
        self.onFailure = onFailure
        self.onEvent = onEvent
        // From here on, only the new thread uses `wal`.
        nonisolated(unsafe) let wal = wal
        let started = WorkerThread(named: "kvd-wal") {
            LogWriterLoop(self, wal, voteRecord).run()
        }
        thread.withLock { $0 = started }
    }

    /// Tells `body` why released segments remain. The next release tries again.
    package func reportReleaseFailures(to body: @escaping @Sendable (StorageError) -> Void) {
        onReleaseFailure.set(body)
    }

    /// Queues a batch. Costs a lock, and a system call if the thread sleeps.
    ///
    /// Batches are saved in this order, with rising sequences.
    public func submit(_ batch: LogBatch) {
        let size = batch.sizeBytes
        queue.withLockAndWake { queue in
            guard !queue.isDead else { return }
            precondition(!queue.isStopping, "a batch after stop()")
            queue.batches.append(batch)
            queue.bytes += size
        }
    }

    /// Releases the entries up to `index`, which is the index of the oldest kept snapshot. Segments
    /// before it are archived, then recycled, kept or removed.
    public func release(through index: UInt64) {
        queue.withLockAndWake { queue in
            guard index > queue.releasedIndex else { return }
            queue.releasedIndex = index
            queue.hasUpdates = true
        }
    }

    /// See `WAL.setSpacePressure`.
    package func setSpacePressure(_ pressure: SpacePressure) {
        queue.withLockAndWake { ($0.spacePressure, $0.hasUpdates) = (pressure, true) }
    }

    /// Approximate size of the batches that are not durable yet.
    public var queuedBytes: Int { queue.withLock { $0.bytes } }

    public var metrics: LogWriterMetrics { statistics.withLock { $0 } }

    /// Saves the queue, closes the log, and waits for the thread to end. Must not be called from
    /// the closures.
    ///
    /// If the disk is full the queue is lost, and `onFailure` is called.
    public func stop() {
        queue.withLockAndWake { $0.isStopping = true }
        let running = thread.withLock { thread -> WorkerThread? in
            defer { thread = nil }
            return thread
        }
        running?.join()
    }
}
