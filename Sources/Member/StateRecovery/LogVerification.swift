import Logging
import Platform
import RaftModel
import Storage
import StorageIO

/// Verifies the log after a snapshot. Beside a large snapshot that is being loaded, it does so on a
/// thread of its own. It writes nothing, so it can be dropped if the snapshot is damaged.
final class LogVerification<IO: FileStorage> {
    private typealias Outcome = Result<WAL<IO>.Verified, WALError>

    /// A smaller snapshot is loaded before a thread would pay off.
    private static var threadBytesMin: Int { 4 << 20 }

    private let verify: @Sendable () -> Outcome
    private let outcome = SleepingLock<Outcome?>(nil)
    private var thread: WorkerThread?

    init(
        of directory: DataDirectory<IO>, after snapshot: WALSnapshotRecord, snapshotBytes: Int,
        _ options: Recovery<IO>.Options
    ) {
        let (memory, logger) = (options.memory, options.logger)
        verify = { () -> Outcome in
            var pace = ProgressPace()
            return Result { () throws(WALError) in
                try WAL.verify(in: directory, from: snapshot, keepsEntries: false, within: memory) {
                    read, total in
                    guard pace.isDue() else { return }
                    logger.info("reading the log: \(read >> 20) of \(total >> 20) MB")
                }
            }
        }
        guard snapshotBytes >= Self.threadBytesMin else { return }
        thread = WorkerThread(ifAvailable: "kvd-verify") { [verify, outcome] in
            let result = verify()
            // The snapshot's buffers may have taken the room, so the caller tries again.
            if case .failure(let error) = result, error.isShortage(of: memory) { return }
            outcome.withLock { $0 = result }
        }
    }

    /// The thread may hold the log's lock, which the next verification needs.
    deinit { thread?.join() }

    /// Waits for the result. Returns its error if the log does not contain the snapshot.
    func missingSnapshot() -> WALError? {
        let result = takeOutcome()
        outcome.withLock { $0 = result }
        guard case .failure(let error) = result, error.concernsOnlyTheSnapshot else { return nil }
        return error
    }

    func finish() throws(WALError) -> WAL<IO>.Verified { try takeOutcome().get() }

    private func takeOutcome() -> Outcome {
        thread.take()?.join()
        return outcome.withLock { $0.take() } ?? verify()
    }
}
