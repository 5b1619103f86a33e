internal import Foundation

/// Threads for calls that block.
enum Threads {
    /// Runs `body` on a thread of its own, so that other tasks keep running.
    static func run<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            Thread.detachNewThread { continuation.resume(returning: body()) }
        }
    }
}
