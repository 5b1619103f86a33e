import Glibc

/// A command and its descendants, which do not outlive this process.
///
/// A killed process cannot send signals. So a guard, which is a shell outside of both process
/// groups, waits on a socket and terminates the command's group when the socket closes.
struct ProcessGroup: Sendable {
    /// The id of the group and of the command, which leads it.
    let id: pid_t
    /// The time from SIGTERM to SIGKILL.
    private let graceSeconds: Int
    private let guardSocket: Int32

    /// Reads the group's id, and then a line that dismisses it. If this process dies before it
    /// has told the id, the guard finds the command by a mark in its environment.
    private static let guardScript = """
        exec >/dev/null 2>&1; trap '' HUP INT TERM
        read group || {
            sleep 1; found=$(grep -l "$2" /proc/[0-9]*/environ)
            [ "$found" ] && read -r stat <"${found%%environ*}stat" || exit
            set -- $1 ${stat##*) }; group=$4
        }
        read dismissal && exit
        kill -s TERM -- -$group; kill -s CONT -- -$group
        left=$1
        while kill -s 0 -- -$group; do
            [ $left -gt 0 ] || { kill -s KILL -- -$group; exit; }
            sleep 1; left=$((left - 1))
        done
        """

    /// Takes the arguments of `ChildProcess.start`.
    static func start(
        _ command: [String], adding: [(name: String, value: String)], graceSeconds: Int
    ) throws(ChildProcess.StartError) -> ProcessGroup {
        var ends: [Int32] = [-1, -1]
        let kind = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, kind, 0, &ends) == 0 else {
            throw ChildProcess.StartError(program: "/bin/sh", errno: errno)
        }
        defer { close(ends[1]) }
        let mark = "guard-\(UInt64.random(in: 1 << 63 ... .max))"
        _ = try ChildProcess.start(
            ["/bin/sh", "-c", guardScript, "lock-guard", "\(graceSeconds)", mark],
            leadsGroup: true, input: ends[1])
        let leader = try ChildProcess.start(
            command, adding: adding + [("_KVCTL_GUARD", mark)], leadsGroup: true)
        let group = ProcessGroup(id: leader.id, graceSeconds: graceSeconds, guardSocket: ends[0])
        group.sendToGuard("\(leader.id)\n")
        return group
    }

    /// Lets the rest of the group outlive this process.
    func dismissGuard() { sendToGuard("\n") }

    private func sendToGuard(_ line: String) { _ = write(guardSocket, line, line.utf8.count) }

    /// Sends SIGTERM, and SIGKILL if the group has not ended in time. Cannot be cancelled.
    func terminate() async {
        await Threads.run {
            kill(-id, SIGTERM)
            kill(-id, SIGCONT)
            let deadline = ContinuousClock.now + .seconds(graceSeconds)
            while kill(-id, 0) == 0 {
                guard ContinuousClock.now < deadline else {
                    kill(-id, SIGKILL)
                    return
                }
                usleep(10_000)
            }
        }
    }

    /// Waits for the command to exit, and returns its exit code.
    func endOfLeader() async -> Int32 { await Threads.run { waitForLeader() } }

    /// The group gets the terminal only when it stops for it. Until then the terminal and its
    /// interrupts stay with the pipeline or the script that started kvctl.
    private func waitForLeader() -> Int32 {
        let terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)
        defer {
            if tcgetpgrp(terminal) == id { tcsetpgrp(terminal, getpgrp()) }
            close(terminal)
        }
        while true {
            var status: Int32 = 0
            guard waitpid(id, &status, WUNTRACED) == id else {
                if errno == EINTR { continue }
                return 1
            }
            guard status & 0xff == 0x7f else { return ChildProcess.exitCode(status) }
            resume(after: (status >> 8) & 0xff, terminal)
        }
    }

    /// Continues a group that the terminal has stopped. It must not stay suspended with the
    /// terminal, because the shell waits for kvctl.
    private func resume(after signal: Int32, _ terminal: Int32) {
        guard signal != SIGSTOP else { return }
        if signal != SIGTSTP {
            // In the background the group stops again, until a shell brings kvctl to the front.
            if tcgetpgrp(terminal) == getpgrp() { tcsetpgrp(terminal, id) } else { usleep(100_000) }
        }
        kill(-id, SIGCONT)
    }
}
