package import Platform
import V3Store

/// Hashes the v3 versions that a replay writes and replaces, on the threads of a pool.
///
/// The sums are added in the order of the log, so the state does not depend on the threads.
package struct ReplayHashing {
    /// A job is worth its hand-over, and its versions are still in the processor's cache.
    private static let jobBytes = 1 << 20

    private let state: MemberState
    private var jobs: JobQueue<ChangeSums>
    private var waitingBytes = 0

    package init(of state: MemberState, on pool: WorkerPool) {
        (self.state, jobs) = (state, JobQueue(on: pool) { $0.run() })
    }

    /// Call it between entries, with the size of those that come next.
    package mutating func advance(bytes: Int) {
        waitingBytes += bytes
        // Before the adoption, an entry can replace the store or ask for its hash.
        guard waitingBytes >= Self.jobBytes, state.v3.isOn, state.logMode.isOwn else { return }
        waitingBytes = 0
        state.v3.changeStore { store in
            if let oldest = jobs.start(store.takeUnsummed()) { store.add(oldest) }
        }
    }

    /// Waits for the jobs. The store then hashes its writes itself, until the next `advance`.
    package mutating func finish() {
        state.v3.changeStore { store in
            while let oldest = jobs.next() { store.add(oldest) }
            store.finishSums()
        }
    }
}
