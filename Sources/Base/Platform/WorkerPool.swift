import Glibc

/// Threads that share short jobs of one owner, which computes beside them.
///
/// The owner runs waiting jobs while it waits for one. So a pool without threads works too, and
/// runs its jobs in the order in which they were added. Only the owner's thread may use the pool.
package final class WorkerPool {
    package typealias Work = @Sendable () -> Void

    private struct Task {
        /// A detached task has none.
        let ticket: Int?
        let work: Work
    }

    private struct Board {
        var waiting: [Task] = []
        var finished: Set<Int> = []
        var isStopping = false

        mutating func take() -> Task? { waiting.isEmpty ? nil : waiting.removeFirst() }
    }

    /// Any thread may use a semaphore.
    private final class Shared: @unchecked Sendable {
        let board = SleepingLock(Board())
        /// Counts the waiting tasks, and those that the owner has taken meanwhile.
        let signals = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

        init() { sem_init(signals, 0, 0) }

        deinit {
            sem_destroy(signals)
            signals.deallocate()
        }

        func serve() {
            while !board.withLock({ $0.isStopping }) {
                // A signal handler can interrupt the wait, which costs one empty round.
                sem_wait(signals)
                if let task = board.withLock({ $0.take() }) { run(task) }
            }
        }

        func run(_ task: Task) {
            task.work()
            if let ticket = task.ticket { board.withLockAndWake { _ = $0.finished.insert(ticket) } }
        }
    }

    private let shared = Shared()
    private let threads: [WorkerThread]
    private var lastTicket = 0

    /// Without the owner's.
    package var threadCount: Int { threads.count }

    /// Has fewer threads at the process's thread limit.
    package init(named name: String, threadCount: Int) {
        threads = (0..<max(0, threadCount)).compactMap { [shared] _ in
            WorkerThread(ifAvailable: name) { shared.serve() }
        }
    }

    /// Waits for the jobs that have begun, and drops the others.
    deinit {
        shared.board.withLock { $0.isStopping = true }
        for _ in threads { sem_post(shared.signals) }
        for thread in threads { thread.join() }
    }

    /// Adds a job whose end is not reported. Without threads, it runs within a later `finish`.
    package func startDetached(_ work: @escaping Work) {
        shared.board.withLock { $0.waiting.append(Task(ticket: nil, work: work)) }
        signal()
    }

    /// Returns the ticket for `finish`.
    func start(_ work: @escaping Work) -> Int {
        lastTicket += 1
        shared.board.withLock { $0.waiting.append(Task(ticket: lastTicket, work: work)) }
        signal()
        return lastTicket
    }

    /// Returns when the job has ended. Call it once for each ticket.
    func finish(_ ticket: Int) {
        while let task = nextTask(before: ticket) { shared.run(task) }
    }

    private func nextTask(before ticket: Int) -> Task? {
        shared.board.wait(upTo: nil, orElse: nil) { board -> Task?? in
            board.finished.remove(ticket) != nil ? .some(nil) : board.take().map { .some($0) }
        }
    }

    private func signal() {
        if !threads.isEmpty { sem_post(shared.signals) }
    }
}
