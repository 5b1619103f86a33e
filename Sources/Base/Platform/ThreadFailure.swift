import Glibc

/// Ends the process if the system has no more threads. kvd cannot work without those it asks for.
package enum ThreadFailure {
    /// - Parameter code: the result of `pthread_create`.
    package static func end(_ name: String, code: Int32) -> Never {
        let text = """
            cannot start thread \(name): \(String(cString: strerror(code))). Raise the limit of \
            threads: TasksMax= of the unit, pids.max of the container, or ulimit -u\n
            """
        let bytes = Array(text.utf8)
        _ = write(STDERR_FILENO, bytes, bytes.count)
        _exit(1)
    }
}
