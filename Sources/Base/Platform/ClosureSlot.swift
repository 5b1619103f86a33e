internal import Synchronization

/// A closure that one thread sets and others read.
///
/// A `Mutex` of a function type cannot do this. Each `withLock` converts the closure and stores it
/// back inside new thunks, so calls get slower with every access, until the stack overflows. Here
/// the lock's body sees only a generic value, which needs no conversion.
package final class ClosureSlot<Closure: Sendable>: Sendable {
    private let stored = Mutex<Closure?>(nil)

    package init() {}

    /// nil before `set`.
    package var closure: Closure? { stored.withLock { $0 } }

    package func set(_ closure: Closure) { stored.withLock { $0 = closure } }
}
