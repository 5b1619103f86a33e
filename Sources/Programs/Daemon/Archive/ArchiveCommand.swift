import Glibc
import Platform
import Synchronization

/// Runs `--wal-archive-command`.
final class ArchiveCommand: Sendable {
    struct Failure: Error {
        /// For the status, which needs no password.
        let summary: String
        /// Only for the member's log, because a command and its output can have credentials.
        var detail = ""
    }

    private let template: CommandTemplate
    /// The process group of the running command, and whether `stop` was called.
    private let running = Mutex<(group: pid_t?, isStopping: Bool)>((nil, false))
    /// The groups of ended commands in which this process still has children.
    private let endedGroups = Mutex<[pid_t]>([])

    /// The end of the command's output that an error quotes.
    private static let quotedBytesMax = 300

    init(_ template: CommandTemplate) { self.template = template }

    /// Runs the command. It has a minute, and four more seconds for each megabyte.
    func run(path: String, name: String, bytes: Int) throws(Failure) {
        if let character = template.shellOperator {
            throw Failure(
                summary: "--wal-archive-command is not run, because its \(character) needs a shell")
        }
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw failedStart(errno) }
        defer { close(ends[0]) }
        let (process, code) = spawn(template.arguments(path: path, name: name), output: ends[1])
        close(ends[1])
        guard code == 0 else { throw failedStart(code) }
        let seconds = 60 + Int64(bytes >> 18)
        let deadline = MachineClock.monotonicNanoseconds + seconds * 1_000_000_000
        var (output, status, isLate) = ([UInt8](), Int32(0), false)
        while !hasEnded(process, &status) {
            if !Self.read(ends[0], into: &output, milliseconds: 50) {
                MachineClock.sleep(nanoseconds: 1_000_000)
            }
            isLate = MachineClock.monotonicNanoseconds > deadline
            if isLate { kill(-process, SIGKILL) }
        }
        reapOrphans(adding: process)
        guard status != 0 else { return }
        _ = Self.read(ends[0], into: &output, milliseconds: 0)
        let signal = status & 0x7f
        let end =
            isLate
            ? "did not finish within \(seconds) s"
            : signal == 0
                ? "exited with \(status >> 8 & 0xff)" : "was terminated by signal \(signal)"
        let said = String(decoding: output, as: UTF8.self).split(whereSeparator: \.isWhitespace)
        throw Failure(
            summary: "--wal-archive-command \(end) for \(name)", detail: said.joined(separator: " ")
        )
    }

    /// Kills the running command, and starts no other.
    func stop() {
        running.withLock { running in
            running.isStopping = true
            if let group = running.group { kill(-group, SIGKILL) }
        }
    }

    private func failedStart(_ code: Int32) -> Failure {
        Failure(
            summary: "--wal-archive-command cannot start: \(String(cString: strerror(code)))",
            detail: template.words[0])
    }

    /// The lock keeps `stop` from killing another process that has got the same id.
    private func hasEnded(_ process: pid_t, _ status: inout Int32) -> Bool {
        let ended: Int32? = running.withLock { running in
            // An end that cannot be learnt counts as a failure.
            var status: Int32 = 1 << 8
            guard waitpid(process, &status, WNOHANG) != 0 else { return nil }
            running.group = nil
            return status
        }
        status = ended ?? status
        return ended != nil
    }

    /// In a container kvd is process 1, which inherits the children of an ended command.
    private func reapOrphans(adding ended: pid_t) {
        endedGroups.withLock { groups in
            groups = (groups + [ended]).filter { group in
                var reaped: pid_t
                repeat { reaped = waitpid(-group, nil, WNOHANG) } while reaped > 0
                return reaped == 0
            }
        }
    }

    /// Returns false at the end of the output.
    private static func read(_ pipe: Int32, into output: inout [UInt8], milliseconds: Int32) -> Bool
    {
        var request = pollfd(fd: pipe, events: Int16(POLLIN), revents: 0)
        guard poll(&request, 1, milliseconds) > 0 else { return true }
        var piece = [UInt8](repeating: 0, count: 64 << 10)
        let count = Glibc.read(pipe, &piece, 64 << 10)
        output = Array((output + piece.prefix(max(0, count))).suffix(quotedBytesMax))
        return count > 0
    }

    /// The child gets a process group, the usual signals, and none of the server's sockets.
    private func spawn(_ arguments: [String], output: Int32) -> (process: pid_t, errno: Int32) {
        guard let program = arguments.first else { return (0, ENOENT) }
        guard !running.withLock({ $0.isStopping }) else { return (0, ECANCELED) }
        var start = ProcessStart()
        (start.leadsGroup, start.output) = (true, output)
        let (process, code) = start.run(program, Array(arguments.dropFirst()))
        running.withLock { running in
            running.group = code == 0 ? process : nil
            if code == 0, running.isStopping { kill(-process, SIGKILL) }
        }
        return (process, code)
    }
}
