internal import Dispatch
internal import Synchronization

/// Lets synchronous code call async functions.
enum Blocking {
    private final class Box<Value: Sendable>: Sendable {
        let value = Mutex<Value?>(nil)
    }

    /// Blocks this thread until `body` returns. Must not be called on the cooperative thread pool.
    static func wait<Value: Sendable>(_ body: @escaping @Sendable () async -> Value) -> Value? {
        let (box, done) = (Box<Value>(), DispatchSemaphore(value: 0))
        Task.detached {
            let value = await body()
            box.value.withLock { $0 = value }
            done.signal()
        }
        done.wait()
        return box.value.withLock { $0 }
    }
}
