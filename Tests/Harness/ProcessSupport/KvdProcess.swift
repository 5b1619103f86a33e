package import Foundation
import Synchronization
import TestSupport

/// A running `kvd`, or another server with its flags. Killed with its owner.
package final class KvdProcess {
    package let arguments: [String]
    package let clientPort: Int
    package let logPath: String
    private let process: ChildProcess

    private struct Started {
        let process: ChildProcess
        let logPath: String
        let thread = pthread_self()
    }

    /// The processes of all instances, by their ids.
    private static let running = Mutex<[Int32: Started]>([:])

    /// Leaves the tests' terminal. Children share it, and a member with a terminal ends at SIGHUP.
    private static let leaveTerminal: Void = {
        let terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)
        guard terminal >= 0 else { return }
        _ = ioctl(terminal, UInt(TIOCNOTTY))
        close(terminal)
    }()

    /// Starts it and returns at once.
    package init(
        executable: URL = ProcessSupport.executable("kvd"), arguments: [String], clientPort: Int,
        logPath: String, environment: [String: String] = [:]
    ) throws {
        self.arguments = arguments
        self.clientPort = clientPort
        self.logPath = logPath
        _ = FileManager.default.createFile(atPath: logPath, contents: nil)
        let inherited = ProcessInfo.processInfo.environment
        var variables = inherited.filter { !$0.key.hasPrefix("ETCD_") && !$0.key.hasPrefix("KVD_") }
            .merging(environment) { $1 }
        // Runs any test of processes with client threads.
        if let threads = inherited["KVD_TEST_CLIENT_THREADS"] {
            variables["ETCD_CLIENT_THREADS"] = threads
        }
        _ = Self.leaveTerminal
        process = try Invocation([executable.path] + arguments, environment: variables)
            .start(output: .file(logPath))
        let started = Started(process: process, logPath: logPath)
        Self.running.withLock { $0[started.process.id] = started }
    }

    /// Kills all servers when a signal ends this process.
    static func killAll() {
        for started in running.withLock({ $0 }).values { started.process.send(SIGKILL) }
    }

    /// Describes the servers that this thread has started, which are those of a synchronous test.
    static func summariesOfThisThread() -> [String] {
        let own = running.withLock { $0 }.values.filter { $0.thread == pthread_self() }
        return own.sorted { $0.logPath < $1.logPath }.map { started in
            let log = (try? String(contentsOfFile: started.logPath, encoding: .utf8)) ?? ""
            let end = log.split(separator: "\n").suffix(8).map { $0.prefix(300) }
            let state = started.process.status.map { "\($0)" } ?? "running"
            let name = URL(fileURLWithPath: started.logPath).lastPathComponent
            return "\(name), \(state): \(end.joined(separator: " ⏎ "))"
        }
    }

    deinit {
        Self.running.withLock { $0[process.id] = nil }
        stop(SIGKILL)
    }

    package var isRunning: Bool { process.isRunning }
    package var processID: Int32 { process.id }
    package var log: String { (try? String(contentsOfFile: logPath, encoding: .utf8)) ?? "" }

    package func kill(_ signal: Int32) { process.send(signal) }

    /// Waits for the process's end, and kills it if that takes minutes. Returns the exit code, or
    /// minus the signal that ended it.
    @discardableResult
    package func wait() -> Int32 {
        if process.wait(atMost: .seconds(300 * Patience.factor)) == nil { process.send(SIGKILL) }
        switch process.wait(atMost: .seconds(60)) {
        case .exited(let code): return code
        case .killed(let signal): return -signal
        case nil: return -SIGKILL
        }
    }

    /// Sends a signal, and returns what `wait` does.
    @discardableResult
    package func stop(_ signal: Int32) -> Int32 {
        kill(signal)
        return wait()
    }

    /// Waits until the log contains `text`. Throws if the process ends without it.
    package func waitForLog(_ text: String, within timeout: Duration = .seconds(30)) throws {
        try waitUntil("\"\(text)\" in the log:\n\(log)", within: timeout) {
            // The last lines may be written between a read of the log and a look at the process.
            let hasEnded = !isRunning
            if log.contains(text) { return true }
            guard hasEnded else { return false }
            throw HarnessError("it has ended without \"\(text)\"; its log:\n\(log)")
        }
    }

    /// Waits until the server accepts a write, which needs a leader.
    package func waitReady(within timeout: Duration = .seconds(30)) throws {
        try waitUntil(
            "\(arguments.joined(separator: " ")) ready; its log:\n\(log)", within: timeout
        ) {
            guard isRunning else {
                throw HarnessError("kvd has ended; its log:\n\(log)")
            }
            guard let client = try? HTTPConnection(port: clientPort, timeout: .seconds(10)),
                let answer = try? client.request("PUT", "/v2/keys/_ready", form: "value=1")
            else { return false }
            if answer.text.contains("--enable-v2") {
                return (try? client.request("GET", "/readyz"))?.status == 200
            }
            return answer.status == 200 || answer.status == 201
        }
    }
}
