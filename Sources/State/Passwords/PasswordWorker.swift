internal import Dispatch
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

    private let queue = DispatchQueue(label: "kvd.passwords", qos: .utility)
    private let waitingMax: Int
    private let cost: Int
    private let waitingCount = Atomic(0)

    /// - Parameter cost: of new hashes.
    package init(waitingMax: Int, cost: Int = PasswordHash.usualCost) {
        (self.waitingMax, self.cost) = (waitingMax, cost)
    }

    /// Calls `done` on the worker's thread, or returns false if too many passwords wait.
    package func submit(_ job: Job, done: @escaping @Sendable (Result) -> Void) -> Bool {
        guard waitingCount.wrappingAdd(1, ordering: .relaxed).newValue <= waitingMax else {
            waitingCount.wrappingSubtract(1, ordering: .relaxed)
            return false
        }
        queue.async { [self] in
            let result = carryOut(job)
            waitingCount.wrappingSubtract(1, ordering: .relaxed)
            done(result)
        }
        return true
    }

    private func carryOut(_ job: Job) -> Result {
        switch job {
        case .check(let password, let hash):
            .isRight(PasswordHash.matches(password, hash, cost: cost))
        case .hash(let password): .hash(PasswordHash.make(password, cost: cost))
        }
    }
}
