internal import Synchronization

/// A short read that the engine's thread runs for a client thread. That thread then keeps no
/// `ReadView`, for which the engine would copy each node that it changes.
package final class KeyLookup<Value: Sendable>: Sendable {
    private let read: @Sendable (ReadView) -> Value
    private let found = Mutex<Value?>(nil)

    /// - Parameter read: holds up all writes, so it must be short.
    package init(_ read: @escaping @Sendable (ReadView) -> Value) { self.read = read }

    /// nil if the state had no keys.
    package var result: Value? { found.withLock { $0 } }

    package func run(in view: ReadView) {
        guard !view.lacksKeys else { return }
        let result = read(view)
        found.withLock { $0 = result }
    }
}
