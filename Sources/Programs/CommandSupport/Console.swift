internal import Glibc

/// Ends the command with this exit code. Any message has already been printed.
package struct Exit: Error, Equatable {
    package let code: Int32
    package init(_ code: Int32) { self.code = code }
}

/// Standard output for results, standard error for the rest. Nothing is buffered.
package enum Console {
    package static var showsColor: Bool {
        isatty(STDOUT_FILENO) == 1 && getenv("NO_COLOR") == nil
    }

    package static var isTerminal: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 }
    package static var showsProgress: Bool { isatty(STDERR_FILENO) == 1 }

    package static func ignoreBrokenPipes() { signal(SIGPIPE, SIG_IGN) }

    /// An interrupt ends the process with status 0, as etcdctl's watches do.
    package static func endWellOnInterrupt() { signal(SIGINT) { _ in _exit(0) } }

    package static func print(_ text: String, terminator: String = "\n") {
        write(Array((text + terminator).utf8), to: STDOUT_FILENO)
    }

    package static func error(_ text: String, terminator: String = "\n") {
        write(Array((text + terminator).utf8), to: STDERR_FILENO)
    }

    package static func write(_ bytes: [UInt8]) { write(bytes, to: STDOUT_FILENO) }

    /// Writes to the terminal, so that a prompt is seen and stays out of redirected output.
    package static func prompt(_ text: String) {
        let terminal = open("/dev/tty", O_WRONLY | O_NOCTTY | O_CLOEXEC)
        guard terminal >= 0 else { return error(text, terminator: "") }
        write(Array(text.utf8), to: terminal)
        close(terminal)
    }

    /// Ends the process if standard output has lost data. A network file system reports a full disk
    /// only when a descriptor of the file is closed.
    package static func finish() {
        let copy = dup(STDOUT_FILENO)
        if copy >= 0, close(copy) != 0, errno != EINTR { fail("standard output") }
    }

    /// Ends the process if standard output does not take the bytes, because a result that is cut
    /// off must not pass for a whole one.
    private static func write(_ bytes: [UInt8], to descriptor: Int32) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0, mayRetry(descriptor, after: POLLOUT) { continue }
            guard count > 0 else {
                // The pipe is closed. Exit with the status that SIGPIPE would cause.
                if errno == EPIPE { exit(141) }
                if descriptor == STDOUT_FILENO { fail("standard output") }
                return
            }
            rest = rest.dropFirst(count)
        }
    }

    /// Returns whether a failed call can be repeated. Waits for `event` if the descriptor is
    /// non-blocking, as a parent process can leave it.
    private static func mayRetry(_ descriptor: Int32, after event: Int32) -> Bool {
        guard errno == EAGAIN else { return errno == EINTR }
        var request = pollfd(fd: descriptor, events: Int16(event), revents: 0)
        return poll(&request, 1, -1) >= 0 || errno == EINTR
    }

    private static func fail(_ stream: String) -> Never {
        let reason = String(cString: strerror(errno))
        error("kvctl: \(stream): \(reason)")
        exit(1)
    }

    /// Reads all of standard input.
    package static func readAll() -> [UInt8] {
        var bytes: [UInt8] = []
        while let piece = read(upTo: 65_536) { bytes += piece }
        return bytes
    }

    /// Reads one line without its newline; nil at the end of the input. Does not read ahead.
    package static func readLine() -> [UInt8]? {
        var line: [UInt8] = []
        while let byte = read(upTo: 1)?.first {
            guard byte != UInt8(ascii: "\n") else { return line }
            line.append(byte)
        }
        return line.isEmpty ? nil : line
    }

    /// Ends the process after an error, because input that is cut off must not be stored.
    private static func read(upTo count: Int) -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: count)
        while true {
            let got = Glibc.read(STDIN_FILENO, &buffer, count)
            if got < 0, mayRetry(STDIN_FILENO, after: POLLIN) { continue }
            if got < 0 { fail("standard input") }
            return got > 0 ? Array(buffer[..<got]) : nil
        }
    }
}

extension Console {
    /// The wall clock.
    package static var unixNanoseconds: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
