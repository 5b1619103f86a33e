internal import CEpoll
internal import FoundationEssentials
internal import Glibc

/// A program that a benchmark starts. It has a process group of its own, so that Ctrl-C reaches
/// only `kvd-bench`, which then stops the program. It is killed when the object is released.
package final class ChildProcess {
    package let id: Int32
    private var status: Int32?

    /// - Parameters:
    ///   - command: the program, looked up in PATH, and its arguments.
    ///   - output: the file that standard output and standard error are appended to.
    package init(_ command: [String], output: String) throws(BenchError) {
        let arguments = command.map { strdup($0) } + [nil]
        let variables = ProcessInfo.processInfo.environment
        let environment = variables.map { strdup("\($0.key)=\($0.value)") } + [nil]
        defer { for pointer in arguments + environment { free(pointer) } }

        var files = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&files)
        defer { posix_spawn_file_actions_destroy(&files) }
        posix_spawn_file_actions_addopen(
            &files, STDOUT_FILENO, output, O_WRONLY | O_CREAT | O_APPEND, 0o644)
        posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO)

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // `BenchRun` blocks signals in this thread, and a new process inherits that.
        var none = sigset_t()
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setpgroup(&attributes, 0)
        posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP))

        var id = pid_t()
        let code = posix_spawnp(&id, command[0], &files, &attributes, arguments, environment)
        guard code == 0 else {
            throw BenchError(
                .program(command[0], reason: errnoText(code)),
                advice: "Check that the program exists and can be run.")
        }
        self.id = id
    }

    deinit { stop(patience: .zero) }

    package func send(_ signal: Int32) {
        if status == nil { kill(id, signal) }
    }

    /// Asks the program to end, and kills it if it still runs after `patience`.
    package func stop(patience: Duration = .seconds(5)) {
        send(SIGTERM)
        if wait(atMost: patience) == nil {
            send(SIGKILL)
            _ = wait(atMost: .seconds(10))
        }
    }

    /// Returns the exit status, or 128 and the signal as a shell does, or nil if it still runs.
    package func wait(atMost patience: Duration) -> Int32? {
        let deadline = MonotonicClock.now() + patience.nanosecondsClamped
        while status == nil {
            var code: Int32 = 0
            if waitpid(id, &code, WNOHANG) == id {
                let signal = code & 0x7f
                status = signal == 0 ? (code >> 8) & 0xff : 128 + signal
            } else if MonotonicClock.now() >= deadline {
                return nil
            } else {
                usleep(2000)
            }
        }
        return status
    }

    /// Runs a program to its end and returns its output. Throws if its status is not 0.
    package static func output(
        of command: [String], patience: Duration = .seconds(60)
    ) throws(BenchError) -> String {
        var template = Array("/tmp/kvd-bench-output.XXXXXX".utf8CString)
        let descriptor = mkstemp(&template)
        guard descriptor >= 0 else { throw .system("mkstemp in /tmp", errno) }
        close(descriptor)
        let file = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        defer { unlink(file) }
        let process = try ChildProcess(command, output: file)
        let status = process.wait(atMost: patience)
        let output = FileText.read(file) ?? ""
        guard status == 0 else {
            let reason = status.map { "status \($0)" } ?? "no end within \(patience)"
            throw BenchError(
                .program(command[0], reason: reason), advice: "It says: \(output.suffix(500))")
        }
        return output
    }
}

/// Small files as text, such as those in `/proc`, whose sizes are unknown before they are read.
enum FileText {
    static func read(_ path: String) -> String? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var room = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = Glibc.read(descriptor, &room, room.count)
            guard count > 0 else { return String(decoding: bytes, as: UTF8.self) }
            bytes += room[..<count]
        }
    }

    static func write(_ text: String, to path: String) throws(BenchError) {
        do {
            try Data(text.utf8).write(to: URL(filePath: path))
        } catch {
            throw BenchError(
                .badResults(file: path, reason: "it cannot be written (\(error))"),
                advice: "Check the folder's rights and the free space.")
        }
    }
}
