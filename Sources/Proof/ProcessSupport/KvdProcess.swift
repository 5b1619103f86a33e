package import Foundation
import Synchronization

/// A running `kvd`, or another server with its flags. Killed with its owner.
package final class KvdProcess {
    package let arguments: [String]
    package let clientPort: Int
    package let logPath: String
    private let process = Process()
    /// The ids of all processes that were started and not waited for.
    private static let running = Mutex<Set<Int32>>([])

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
        guard let log = FileHandle(forWritingAtPath: logPath) else {
            throw LoopbackHTTP.Failed(description: "cannot write \(logPath)")
        }
        process.executableURL = executable
        process.arguments = arguments
        process.standardOutput = log
        process.standardError = log
        process.standardInput = FileHandle.nullDevice
        let inherited = ProcessInfo.processInfo.environment
        process.environment =
            inherited
            .filter { !$0.key.hasPrefix("ETCD_") && !$0.key.hasPrefix("KVD_") }
            .merging(environment) { $1 }
        // Runs any test of processes with client threads.
        if let threads = inherited["KVD_TEST_CLIENT_THREADS"] {
            process.environment?["ETCD_CLIENT_THREADS"] = threads
        }
        _ = Self.leaveTerminal
        try process.run()
        Self.running.withLock { _ = $0.insert(process.processIdentifier) }
    }

    /// Kills all servers when a signal ends this process.
    static func killAll() {
        for id in running.withLock({ $0 }) { _ = Foundation.kill(id, SIGKILL) }
    }

    deinit {
        // There is no process to wait for if the start failed.
        guard process.processIdentifier > 0 else { return }
        kill(SIGKILL)
        wait()
    }

    package var isRunning: Bool { process.isRunning }
    package var processID: Int32 { process.processIdentifier }
    package var log: String { (try? String(contentsOfFile: logPath, encoding: .utf8)) ?? "" }

    package func kill(_ signal: Int32) {
        if process.isRunning { Foundation.kill(process.processIdentifier, signal) }
    }

    /// Waits for the process's end. Returns the exit code, or minus the signal that ended it.
    @discardableResult
    package func wait() -> Int32 {
        process.waitUntilExit()
        Self.running.withLock { _ = $0.remove(process.processIdentifier) }
        let status = process.terminationStatus
        return process.terminationReason == .uncaughtSignal ? -status : status
    }

    /// Waits until the server accepts a write, which needs a leader.
    package func waitReady(within timeout: Duration = .seconds(30)) throws {
        try waitUntil(
            "\(arguments.joined(separator: " ")) ready; its log:\n\(log)", within: timeout
        ) {
            guard isRunning else {
                throw LoopbackHTTP.Failed(description: "kvd has ended; its log:\n\(log)")
            }
            guard let client = try? LoopbackHTTP(port: clientPort, timeout: .seconds(10)),
                let answer = try? client.request("PUT", "/v2/keys/_ready", form: "value=1")
            else { return false }
            return answer.status == 200 || answer.status == 201
        }
    }
}

/// A cluster of processes. Each member is started by its number.
package final class KvdCluster {
    package let folder: TemporaryFolder
    package let clientPorts: [Int]
    package let peerPorts: [Int]
    package private(set) var members: [KvdProcess?]
    private let namePrefix: String
    private let extra: [String]
    private let executable: URL

    /// Does not start any member. Timeouts are short, so that elections take 0.2 s.
    package init(
        size: Int, namePrefix: String = "m",
        extra: [String] = ["--heartbeat-interval", "20", "--election-timeout", "200"],
        executable: URL = ProcessSupport.executable("kvd")
    ) throws {
        folder = try TemporaryFolder()
        let ports = try FreePorts.take(2 * size)
        clientPorts = Array(ports[..<size])
        peerPorts = Array(ports[size...])
        members = Array(repeating: nil, count: size)
        self.namePrefix = namePrefix
        self.extra = extra
        self.executable = executable
    }

    /// - Parameter peerPort: the new peer port, if the member has moved.
    package func start(
        _ n: Int, adding more: [String] = [], peerPort: Int? = nil,
        environment: [String: String] = [:]
    ) throws {
        let names = peerPorts.indices.map {
            "\(namePrefix)\($0 + 1)=http://127.0.0.1:\(peerPorts[$0])"
        }
        let client = "http://127.0.0.1:\(clientPorts[n])"
        let peer = "http://127.0.0.1:\(peerPort ?? peerPorts[n])"
        members[n] = try KvdProcess(
            executable: executable,
            arguments: [
                "--name", "\(namePrefix)\(n + 1)", "--data-dir", folder.path("m\(n + 1).etcd"),
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", names.joined(separator: ","),
            ] + extra + more,
            clientPort: clientPorts[n], logPath: folder.path("m\(n + 1).log"),
            environment: environment)
    }

    package func startAll() throws {
        for n in members.indices { try start(n) }
    }

    /// Starts a member's next process while the last one runs, and kills the last one after
    /// `pause`.
    package func startNext(_ n: Int, thenKillAfter pause: () -> Void) throws {
        let last = members[n]
        try start(n)
        pause()
        last?.kill(SIGKILL)
        last?.wait()
    }

    package func waitReady(within timeout: Duration = .seconds(30)) throws {
        for member in members { try member?.waitReady(within: timeout) }
    }

    /// Connects to a member. The error explains why a member has ended.
    package func client(_ n: Int) throws -> LoopbackHTTP {
        do { return try LoopbackHTTP(port: clientPorts[n]) } catch {
            guard let member = members[n], !member.isRunning else { throw error }
            throw LoopbackHTTP.Failed(
                description: "member \(n) has ended, \(member.wait()); its log:\n\(member.log)")
        }
    }

    /// Kills a member with `kill -9`, and waits for its end.
    package func killNine(_ n: Int) {
        members[n]?.kill(SIGKILL)
        members[n]?.wait()
        members[n] = nil
    }
}

/// Finds free ports.
///
/// They are below the range for outgoing connections, so that a killed member finds its port free
/// again. They are above 20999, as recordings add this to members' URLs, which are sorted.
package enum FreePorts {
    /// Ports that this process has used.
    private static let taken = Mutex<Set<Int>>([])

    /// Finds `count` different free ports, and releases them.
    package static func take(_ count: Int) throws -> [Int] {
        let range = 21_000..<max(31_000, firstOfConnections)
        return try taken.withLock { taken in
            var ports: [Int] = []
            // Gives up after many attempts, if nearly all ports are taken.
            for _ in 0..<10_000 where ports.count < count {
                let port = Int.random(in: range)
                guard !taken.contains(port), lock(port), canListen(on: port) else { continue }
                taken.insert(port)
                ports.append(port)
            }
            guard ports.count == count else {
                throw LoopbackHTTP.Failed(description: "no free port")
            }
            return ports
        }
    }

    private static let firstOfConnections: Int = {
        let text = try? String(
            contentsOfFile: "/proc/sys/net/ipv4/ip_local_port_range", encoding: .utf8)
        return text?.split(whereSeparator: \.isWhitespace).first.flatMap { Int($0) } ?? 32_768
    }()

    /// Reserves a port among the test processes of this machine, until this process ends: a lock on
    /// one byte of a shared file.
    private static func lock(_ port: Int) -> Bool {
        var lock = flock()
        (lock.l_type, lock.l_start, lock.l_len) = (Int16(F_WRLCK), port, 1)
        // Another user's file may not be writable. Then no port is reserved.
        return lockFile < 0 || fcntl(lockFile, F_SETLK, &lock) == 0
    }

    private static let lockFile = open("/tmp/kvd-test-ports", O_RDWR | O_CREAT | O_CLOEXEC, 0o666)

    private static func canListen(on port: Int) -> Bool {
        // A process that another test starts meanwhile must not keep the port.
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(socket) }
        return LoopbackAddress.with(port: port) { bind(socket, $0, $1) == 0 }
    }
}
