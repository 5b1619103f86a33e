internal import Platform
internal import Synchronization

/// Hashes passwords for all event loops, one at a time. Each takes about 50 ms.
///
/// So passwords never use more than one processor. The number that may wait is bounded.
package final class PasswordWorker: Sendable {
    package enum Job: Sendable {
        case check([UInt8], against: [UInt8]?)
        case hash([UInt8])
    }

    package enum Result: Sendable {
        case isRight(Bool)
        /// nil if this machine cannot hash passwords: see `PasswordHash.make`.
        case hash([UInt8]?)
    }

    private let waitingMax: Int
    private let cost: Int
    /// The first one is running.
    private let waiting = Mutex<[(job: Job, done: @Sendable (Result) -> Void)]>([])

    /// - Parameter cost: of new hashes.
    package init(waitingMax: Int, cost: Int = PasswordHash.usualCost) {
        (self.waitingMax, self.cost) = (waitingMax, cost)
    }

    /// Calls `done` on another thread, or returns false if too many passwords wait.
    package func submit(_ job: Job, done: @escaping @Sendable (Result) -> Void) -> Bool {
        let count: Int? = waiting.withLock { waiting in
            guard waiting.count < waitingMax else { return nil }
            waiting.append((job, done))
            return waiting.count
        }
        if count == 1 { start(job) }
        return count != nil
    }

    /// Each job requests its own thread, so a queue of passwords cannot block the reserved one.
    private func start(_ job: Job) {
        SideThread.run(named: "kvd-password") { [self] in
            let result = carryOut(job)
            let (done, next) = waiting.withLock { ($0.removeFirst().done, $0.first?.job) }
            done(result)
            if let next { start(next) }
        }
    }

    private func carryOut(_ job: Job) -> Result {
        switch job {
        case .check(let password, let hash):
            .isRight(PasswordHash.matches(password, hash, cost: cost))
        case .hash(let password): .hash(PasswordHash.make(password, cost: cost))
        }
    }
}
