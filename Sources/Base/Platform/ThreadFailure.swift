import Glibc

/// Ends the process if the system has no more threads. kvd cannot work without those it asks for.
package enum ThreadFailure {
    /// Ends the process unless it can start `count` more threads. SwiftNIO would trap instead.
    package static func requireRoom(for count: Int) {
        let started = WorkerPool(named: "kvd-trial", threadCount: count).threadCount
        if started < count { end("\(started + 1) of \(count) more", code: EAGAIN) }
    }

    /// - Parameter code: the result of `pthread_create`.
    package static func end(_ name: String, code: Int32) -> Never {
        let stacks = AddressSpace.limited == nil ? "" : ". Stacks also count for ulimit -v and -d"
        let text = """
            cannot start thread \(name): \(String(cString: strerror(code))). Raise the limit of \
            threads: TasksMax= of the unit, pids.max of the container, or ulimit -u\(stacks)\n
            """
        let bytes = Array(text.utf8)
        _ = write(STDERR_FILENO, bytes, bytes.count)
        _exit(1)
    }
}
