import Synchronization

/// A thread that runs jobs in the order of their submission.
package final class SerialWorker: Sendable {
    private struct Queue {
        var jobs: [(run: @Sendable () -> Void, outlastsStop: Bool)] = []
        var isStopping = false
    }

    private enum Work {
        case job(@Sendable () -> Void)
        case stop
    }

    private let queue = SleepingLock(Queue())
    private let thread = Mutex<WorkerThread?>(nil)

    package init(named name: String, _ priority: WorkerThread.Priority) {
        let queue = queue
        let started = WorkerThread(named: name) {
            WorkerThread.adopt(priority)
            while case .job(let job) = Self.next(queue) { job() }
        }
        thread.withLock { $0 = started }
    }

    private static func next(_ queue: SleepingLock<Queue>) -> Work {
        queue.wait(upTo: nil, orElse: .stop) { queue in
            guard queue.jobs.isEmpty else { return .job(queue.jobs.removeFirst().run) }
            return queue.isStopping ? .stop : nil
        }
    }

    /// Drops the job if the worker has stopped.
    package func submit(outlastsStop: Bool = false, _ job: @escaping @Sendable () -> Void) {
        queue.withLockAndWake { if !$0.isStopping { $0.jobs.append((job, outlastsStop)) } }
    }

    /// Drops waiting jobs, except those that outlast a stop. Returns when all others have ended.
    package func stop() {
        queue.withLockAndWake { queue in
            (queue.isStopping, queue.jobs) = (true, queue.jobs.filter(\.outlastsStop))
        }
        let running = thread.withLock { thread -> WorkerThread? in
            defer { thread = nil }
            return thread
        }
        running?.join()
    }
}
