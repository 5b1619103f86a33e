import CKvd

/// Puts the threads that allocate keys and values on malloc's main heap.
///
/// malloc ties each thread to one of its heaps, and a freed block returns to the heap that it came
/// from. If a state were loaded on another heap than the engine's, every write would take new
/// memory and leave a hole that the engine cannot use, up to twice the state's size: 1.6 GB of
/// keys grow to 2.7 GB when they are written again, and to 1.7 GB on one heap.
///
/// A thread cannot choose its heap. But once all heaps are in use, new threads get them in turn.
package enum MainHeap {
    /// The first round takes the heaps that are unused, and the second one all in turn.
    private static let attemptsMax = 2 * Heap.countMax

    /// Also true if `Heap.tune` was not called, or if the program has another allocator.
    package static var servesThisThread: Bool { kvd_heap_is_main() }

    /// Starts threads until one is on the main heap, and returns that one.
    ///
    /// - Parameter isServed: returns `servesThisThread` as that thread sees it.
    package static func findThread<Thread>(
        start: () -> Thread, isServed: (Thread) -> Bool, stop: (Thread) -> Void
    ) -> Thread {
        // The heap of a thread that has ended would go to the next one.
        var others: [Thread] = []
        defer { others.forEach(stop) }
        while true {
            let thread = start()
            if isServed(thread) || others.count == attemptsMax { return thread }
            others.append(thread)
        }
    }

    /// Runs `body` on a thread of the main heap, which may be the caller's, and waits for it.
    /// At the thread limit, the caller runs it on its own heap.
    package static func run<Value, Failure>(
        named name: String, _ body: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        guard !servesThisThread else { return try body() }
        var result: Result<Value, Failure>?
        runOnNewThread(named: name) { result = Result(catching: body) }
        guard let result else { preconditionFailure("the thread was joined") }
        return try result.get()
    }

    /// Like `run`, but uses the caller's thread only at the thread limit.
    static func runOnNewThread(named name: String, _ body: () -> Void) {
        withoutActuallyEscaping(body) { body in
            let found = findThread(
                start: { Candidate(named: name) }, isServed: { $0?.isServed ?? true },
                stop: { $0?.end(with: {}) })
            if let found { found.end(with: body) } else { body() }
        }
    }

    /// A thread that tells its heap, and then waits for one job.
    private struct Candidate {
        /// The caller does not use what `run` holds until it has joined the thread.
        private struct Job: @unchecked Sendable {
            let run: () -> Void
        }

        let isServed: Bool
        private let job = SleepingLock<Job?>(nil)
        private let thread: WorkerThread

        init?(named name: String) {
            let answer = SleepingLock<Bool?>(nil)
            let started = WorkerThread(ifAvailable: name) { [job] in
                let isServed = servesThisThread
                answer.withLockAndWake { $0 = isServed }
                job.wait(upTo: nil, orElse: Job {}) { $0.take() }.run()
            }
            guard let started else { return nil }
            thread = started
            isServed = answer.wait(upTo: nil, orElse: false) { $0 }
        }

        func end(with body: @escaping () -> Void) {
            job.withLockAndWake { $0 = Job(run: body) }
            thread.join()
        }
    }
}
