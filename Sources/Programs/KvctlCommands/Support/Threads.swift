internal import Foundation

/// Threads for calls that block.
package enum Threads {
    /// Runs `body` on a thread of its own, so that other tasks keep running.
    package static func run<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value
    {
        await withCheckedContinuation { continuation in
            Thread.detachNewThread { continuation.resume(returning: body()) }
        }
    }
}
