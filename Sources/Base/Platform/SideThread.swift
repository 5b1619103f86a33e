import Synchronization

/// Runs rare jobs that block, each on a thread of its own.
///
/// At the process's thread limit, they take turns on a reserved thread. Dispatch would instead
/// block the caller until it gets a thread, so the server does not use it.
package enum SideThread {
    private static let reserved = Mutex<SerialWorker?>(nil)

    /// Without this call, a job that finds no thread runs on the caller's.
    package static func reserve() {
        reserved.withLock { $0 = $0 ?? SerialWorker(named: "kvd-reserve", .usual) }
    }

    package static func run(named name: String, _ job: @escaping @Sendable () -> Void) {
        if let thread = WorkerThread(ifAvailable: name, job) { return thread.detach() }
        guard let worker = reserved.withLock({ $0 }) else { return job() }
        worker.submit(job)
    }
}
