import Dispatch
import Synchronization

/// Keeps the first reason to end the process, and lets one thread wait for it.
final class EndLatch: Sendable {
    private let end = Mutex<Server.End?>(nil)
    private let given = DispatchSemaphore(value: 0)

    /// May be called on any thread. Later reasons are dropped.
    func set(_ reason: Server.End) {
        let isFirst = end.withLock { end -> Bool in
            guard end == nil else { return false }
            end = reason
            return true
        }
        if isFirst { given.signal() }
    }

    /// Blocks until there is a reason. To be called once.
    func wait() -> Server.End {
        given.wait()
        guard let reason = end.withLock({ $0 }) else {
            preconditionFailure("the reason is set before the signal")
        }
        return reason
    }
}
