/// Runs jobs on a `WorkerPool` at the same time, and returns them in the order of their starts.
///
/// A job belongs to the pool from `start` until it is returned. The owner must leave it alone.
package struct JobQueue<Job: AnyObject> {
    private let pool: WorkerPool
    private let run: @Sendable (Job) -> Void
    private var started: [(job: Job, ticket: Int)] = []

    package init(on pool: WorkerPool, _ run: @escaping @Sendable (Job) -> Void) {
        (self.pool, self.run) = (pool, run)
    }

    /// Returns the oldest job if the queue is full, which is with two jobs for each thread.
    package mutating func start(_ job: Job) -> Job? {
        nonisolated(unsafe) let lent = job
        started.append((job, pool.start { [run] in run(lent) }))
        return started.count > 2 * pool.threadCount ? next() : nil
    }

    /// Waits for the oldest job. Returns nil if there is none.
    package mutating func next() -> Job? {
        guard !started.isEmpty else { return nil }
        let (job, ticket) = started.removeFirst()
        pool.finish(ticket)
        return job
    }
}
