internal import Foundation
internal import Glibc
internal import Synchronization

/// Turns SIGINT and SIGTERM into the cancellation of a task, so that a command can clean up.
enum Interrupts {
    private static let cancel = Mutex<(@Sendable () -> Void)?>(nil)
    private static let received = Atomic<Int32>(0)

    /// A signal handler may not cancel a task, so it wakes a thread through this pipe.
    private static let pipeInput: Int32 = {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { return -1 }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        Thread.detachNewThread { [output = ends[0]] in
            var byte: UInt8 = 0
            while read(output, &byte, 1) == 1 || errno == EINTR { cancel.withLock { $0 }?() }
        }
        return ends[1]
    }()

    /// The last of these signals; nil if none has come.
    static var last: Int32? {
        let name = received.load(ordering: .relaxed)
        return name == 0 ? nil : name
    }

    /// Runs `body` in a task that the signals cancel. Only one call may run at a time.
    static func cancelling<Value: Sendable>(
        _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        guard pipeInput >= 0 else { return try await body() }
        let previous = [SIGINT, SIGTERM].map { name in
            let handler = signal(name) { name in
                Interrupts.received.store(name, ordering: .relaxed)
                _ = write(Interrupts.pipeInput, "x", 1)
            }
            return (name, handler)
        }
        defer { for (name, handler) in previous { signal(name, handler) } }
        let task = Task(operation: body)
        cancel.withLock { $0 = { task.cancel() } }
        if last != nil { task.cancel() }
        return try await task.value
    }
}
