import Glibc
import Synchronization

/// A program that runs in the background. Its process group is killed if it still runs when this
/// object is released.
///
/// Ctrl-C does not reach that group, so the parent decides how the program ends.
package final class ChildProcess: Sendable {
    package enum Status: Equatable, Sendable {
        case exited(Int32)
        case killed(signal: Int32)

        /// The exit code, or 128 plus the signal, as a shell reports it.
        package var code: Int32 {
            switch self {
            case .exited(let code): code
            case .killed(let signal): 128 + signal
            }
        }
    }

    package let id: Int32
    /// Set when the process is reaped. Signals are sent under this lock, because another process
    /// can get the id after that.
    private let reaped = Mutex<Status?>(nil)

    /// - Parameter streams: standard input, output and errors.
    init(_ invocation: Invocation, streams: [Invocation.Stream]) throws(ProcessError) {
        var id = pid_t()
        let code = Self.spawn(&id, invocation, streams)
        guard code == 0 else {
            throw ProcessError(code: .notStarted(errno: code), words: invocation.words)
        }
        self.id = id
    }

    deinit {
        killGroup()
        wait(atMost: .seconds(10))
    }

    /// nil while the program runs.
    package var status: Status? {
        reaped.withLock { status in
            var code: Int32 = 0
            if status == nil, waitpid(id, &code, WNOHANG) == id {
                let signal = code & 0x7f
                status = signal == 0 ? .exited((code >> 8) & 0xff) : .killed(signal: signal)
            }
            return status
        }
    }

    package var isRunning: Bool { status == nil }

    /// Has no effect on a program that has ended.
    package func send(_ signal: Int32) {
        reaped.withLock { if $0 == nil { kill(id, signal) } }
        guard signal == SIGSTOP else { return }
        // The other threads run until one has taken the signal.
        let deadline = ContinuousClock.now + .seconds(30)
        while isRunning, !isStopped, ContinuousClock.now < deadline { usleep(200) }
    }

    private var isStopped: Bool {
        var info = siginfo_t()
        return waitid(P_PID, id_t(id), &info, WSTOPPED | WNOHANG | WNOWAIT) == 0
            && info.si_signo == SIGCHLD
    }

    func killGroup() {
        reaped.withLock { if $0 == nil { kill(-id, SIGKILL) } }
    }

    /// Sends SIGTERM, and kills the process group if the program still runs after `grace`.
    package func stop(grace: Duration = .seconds(5)) {
        send(SIGTERM)
        guard wait(atMost: grace) == nil else { return }
        killGroup()
        wait(atMost: .seconds(10))
    }

    /// Waits for the program's end. Returns nil if it still runs after `timeout`.
    @discardableResult
    package func wait(atMost timeout: Duration) -> Status? {
        let deadline = ContinuousClock.now + timeout
        while isRunning, ContinuousClock.now < deadline { usleep(2000) }
        return status
    }
}

extension ChildProcess {
    private typealias Actions = UnsafeMutablePointer<posix_spawn_file_actions_t>

    // Swift's Glibc module omits GNU extensions. glibc has both since 2.34.
    private static let addCloseFrom = unsafeBitCast(
        dlsym(nil, "posix_spawn_file_actions_addclosefrom_np"),
        to: (@convention(c) (Actions, Int32) -> Int32)?.self)
    private static let addChangeDirectory = unsafeBitCast(
        dlsym(nil, "posix_spawn_file_actions_addchdir_np"),
        to: (@convention(c) (Actions, UnsafePointer<CChar>) -> Int32)?.self)

    /// Returns 0 or an errno.
    private static func spawn(
        _ id: inout pid_t, _ invocation: Invocation, _ streams: [Invocation.Stream]
    ) -> Int32 {
        guard let program = invocation.words.first else { return EINVAL }
        let arguments = invocation.words.map { strdup($0) } + [nil]
        let environment = invocation.environment.map { strdup("\($0.key)=\($0.value)") } + [nil]
        defer { for pointer in arguments + environment { free(pointer) } }

        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        for (target, stream) in zip(STDIN_FILENO..., streams) {
            let code = redirect(target, to: stream, &actions)
            guard code == 0 else { return code }
        }
        guard let addCloseFrom, let addChangeDirectory else { return ENOSYS }
        var code = addCloseFrom(&actions, STDERR_FILENO + 1)
        if code == 0, let path = invocation.directory { code = addChangeDirectory(&actions, path) }
        guard code == 0 else { return code }

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var none = sigset_t()
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setpgroup(&attributes, 0)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP))
        return posix_spawnp(&id, program, &actions, &attributes, arguments, environment)
    }

    private static func redirect(
        _ target: Int32, to stream: Invocation.Stream, _ actions: inout posix_spawn_file_actions_t
    ) -> Int32 {
        let flags = target == STDIN_FILENO ? O_RDONLY : O_WRONLY | O_CREAT | O_APPEND
        switch stream {
        case .null:
            return posix_spawn_file_actions_addopen(&actions, target, "/dev/null", O_RDWR, 0)
        case .file(let path):
            return posix_spawn_file_actions_addopen(&actions, target, path, flags, 0o644)
        case .descriptor(let source):
            return posix_spawn_file_actions_adddup2(&actions, source, target)
        }
    }
}
