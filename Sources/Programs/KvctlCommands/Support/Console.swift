internal import Glibc

/// Ends the command with this exit code. Any message has already been printed.
struct Exit: Error, Equatable {
    let code: Int32
    init(_ code: Int32) { self.code = code }
}

/// Standard output for results, standard error for the rest. Nothing is buffered.
///
/// A terminal gets control characters as escapes, except from `draw`. A pipe gets the bytes.
enum Console {
    static let printsToTerminal = isatty(STDOUT_FILENO) == 1

    static var showsColor: Bool {
        isatty(STDOUT_FILENO) == 1 && getenv("NO_COLOR") == nil
    }

    static var isTerminal: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 }
    static let showsProgress = isatty(STDERR_FILENO) == 1

    static func ignoreBrokenPipes() { signal(SIGPIPE, SIG_IGN) }

    /// An interrupt ends the process with status 0, as etcdctl's watches do.
    static func endWellOnInterrupt() { signal(SIGINT) { _ in _exit(0) } }

    static func print(_ text: String, terminator: String = "\n") {
        write(Array((text + terminator).utf8))
    }

    static func error(_ text: String, terminator: String = "\n") {
        let bytes = Array((text + terminator).utf8)
        write(showsProgress ? escaped(bytes, keepsLines: true) : bytes, to: STDERR_FILENO)
    }

    /// Writes a message to standard error. On a terminal it is one line, whatever keys it names.
    static func note(_ text: String) {
        error(showsProgress ? TerminalText.escaped(Array(text.utf8)) : text)
    }

    static func write(_ bytes: [UInt8]) {
        write(printsToTerminal ? escaped(bytes, keepsLines: true) : bytes, to: STDOUT_FILENO)
    }

    /// Prints lines. On a terminal each is one line, whatever it contains.
    static func print(lines: some Sequence<[UInt8]>) {
        var bytes: [UInt8] = []
        for line in lines {
            bytes += printsToTerminal ? escaped(line, keepsLines: false) : line
            bytes.append(UInt8(ascii: "\n"))
        }
        write(bytes, to: STDOUT_FILENO)
    }

    /// Writes text with the program's own control sequences. The caller escapes all other parts.
    static func draw(_ text: String, toErrors: Bool = false) {
        write(Array(text.utf8), to: toErrors ? STDERR_FILENO : STDOUT_FILENO)
    }

    private static func escaped(_ bytes: [UInt8], keepsLines: Bool) -> [UInt8] {
        Array(TerminalText.escaped(bytes, keepsLines: keepsLines).utf8)
    }

    /// Writes to the terminal, so that a prompt is seen and stays out of redirected output.
    static func prompt(_ text: String) {
        let terminal = open("/dev/tty", O_WRONLY | O_NOCTTY | O_CLOEXEC)
        guard terminal >= 0 else { return error(text, terminator: "") }
        write(escaped(Array(text.utf8), keepsLines: true), to: terminal)
        close(terminal)
    }

    /// Ends the process if standard output has lost data. A network file system reports a full disk
    /// only when a descriptor of the file is closed.
    static func finish() {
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
    static func mayRetry(_ descriptor: Int32, after event: Int32) -> Bool {
        guard errno == EAGAIN else { return errno == EINTR }
        var request = pollfd(fd: descriptor, events: Int16(event), revents: 0)
        return poll(&request, 1, -1) >= 0 || errno == EINTR
    }

    private static func fail(
        _ stream: String, _ reason: String = String(cString: strerror(errno))
    ) -> Never {
        error("kvctl: \(stream): \(reason)")
        exit(1)
    }

    /// The highest limit that a server can have for a request.
    static let valueBytesMax = 128 << 20

    /// Reads all of standard input. Ends the process if no server would take so much.
    static func readAll() -> [UInt8] {
        do { return try InputFile.read(nil, bytesMax: valueBytesMax) } catch {
            fail("standard input", error.description)
        }
    }

    /// Reads one line without its newline; nil at the end of the input. Does not read ahead.
    static func readLine() -> [UInt8]? {
        var line: [UInt8] = []
        while let byte = read(upTo: 1)?.first {
            guard byte != UInt8(ascii: "\n") else { return line }
            guard line.count < 2 << 20 else { fail("standard input", "a line has more than 2 MiB") }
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
    static var unixNanoseconds: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
