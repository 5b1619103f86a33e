internal import Foundation
internal import Glibc
internal import Platform
internal import TextFormats

/// A child process. By default it inherits the standard streams and the process group, so it can
/// use the terminal and receives its interrupts.
struct ChildProcess: Sendable {
    struct StartError: Error, CustomStringConvertible {
        let program: String
        let errno: Int32

        init(program: String, errno: Int32) {
            (self.program, self.errno) = (program, errno)
        }

        var description: String {
            if program.isEmpty { return "exec: no command" }
            return errno == ENOENT && !program.contains("/")
                ? "exec: \(GoText.quoted(program)): executable file not found in $PATH"
                : "fork/exec \(program): \(String(cString: strerror(errno)).lowercased())"
        }
    }

    let id: Int32

    /// - Parameters:
    ///   - command: the program, found on `PATH`, and its arguments.
    ///   - adding: environment variables, which override inherited ones of the same name.
    ///   - leadsGroup: whether it gets a process group of its own, whose id is its own.
    ///   - input: a descriptor for its standard input; nil to inherit that.
    static func start(
        _ command: [String], adding: [(name: String, value: String)] = [],
        leadsGroup: Bool = false, input: Int32? = nil
    ) throws(StartError) -> ChildProcess {
        guard let program = command.first else { throw StartError(program: "", errno: ENOENT) }
        var start = ProcessStart()
        start.environment = environment(adding: adding)
        // SIGHUP stays ignored under nohup.
        start.resetSignals = [SIGPIPE, SIGINT, SIGQUIT, SIGTERM]
        (start.leadsGroup, start.input) = (leadsGroup, input)
        let (id, status) = start.run(program, Array(command.dropFirst()))
        guard status == 0 else { throw StartError(program: program, errno: status) }
        return ChildProcess(id: id)
    }

    private static func environment(adding: [(name: String, value: String)]) -> [String] {
        let added = Dictionary(adding.map { ($0.name, $0.value) }, uniquingKeysWith: { $1 })
        return ProcessInfo.processInfo.environment.merging(added) { $1 }
            .map { "\($0.key)=\($0.value)" }
    }

    /// Waits for the child to exit. Returns its exit code, or 128 plus the signal number, as a
    /// shell does.
    @discardableResult
    func wait() -> Int32 { Self.exitCode(waitForStatus()) }

    /// Waits for the child to exit, and returns the status that `waitpid` reports.
    func waitForStatus() -> Int32 {
        // An unknown status counts as a failure.
        var status: Int32 = 1 << 8
        while waitpid(id, &status, 0) < 0, errno == EINTR {}
        return status
    }

    /// Converts the status that `waitpid` reports for a child that has exited.
    static func exitCode(_ status: Int32) -> Int32 {
        let signal = status & 0x7f
        return signal == 0 ? (status >> 8) & 0xff : 128 + signal
    }

    /// Waits on a separate thread, so that other tasks keep running.
    func end() async -> Int32 { await Threads.run { wait() } }
}
