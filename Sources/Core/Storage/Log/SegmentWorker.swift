import Platform
import StorageIO

/// A thread that prepares, releases or archives segments, one job after the other.
final class SegmentWorker<IO: FileStorage>: Sendable {
    enum Job: Sendable {
        case prepare(SegmentPreparation<IO>)
        case reserve(SegmentPreparation<IO>)
        case release(SegmentRelease<IO>)
        case archive(SegmentArchiving<IO>)

        func run() -> Outcome {
            switch self {
            case .prepare(let preparation):
                .prepared(Result(catching: preparation.run), by: preparation)
            case .reserve(let preparation): .reserved(Result(catching: preparation.run))
            case .release(let release): .released(release.run())
            case .archive(let archiving): .archived(archiving.run(), by: archiving)
            }
        }
    }

    enum Outcome: Sendable {
        case prepared(
            Result<PreparedSegment<IO>, StorageError>, by: SegmentPreparation<IO>)
        case reserved(Result<PreparedSegment<IO>, StorageError>)
        case released(SegmentRelease<IO>.Outcome)
        case archived(Result<Int, ArchiveError>, by: SegmentArchiving<IO>)
    }

    private let worker: SerialWorker
    private let done: @Sendable (Outcome) -> Void

    /// Starts the thread, which calls `done` after each job.
    init(
        named name: String, _ priority: WorkerThread.Priority = .usual,
        done: @escaping @Sendable (Outcome) -> Void
    ) {
        worker = SerialWorker(named: name, priority)
        self.done = done
    }

    func submit(_ job: Job) {
        let done = done
        worker.submit { done(job.run()) }
    }

    /// Ends the thread after the running job. Drops the queued jobs.
    func stop() { worker.stop() }
}
