import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// The messages to systemd, received on a socket of its kind.
@Suite(.long, .serialized) struct ServiceTests {
    @Test(arguments: [false, true])
    func readyThenStatusAndStopping(isAbstract: Bool) throws {
        let folder = try TemporaryDirectory()
        let path = isAbstract ? "@kvd-test-\(UUID().uuidString)" : folder.path("notify")
        let socket = try NotifySocket(path)
        let setup = try MemberSetup(in: folder)
        let member = try start(setup, environment: ["NOTIFY_SOCKET": path])
        let ready = try socket.wait(for: "READY=1")
        #expect(ready.contains("STATUS=Member "), "\(ready)")
        // A member is ready when it listens on both ports.
        for port in [setup.clientPort, setup.peerPort] {
            #expect(try HTTPConnection(port: port).request("GET", "/version").status == 200)
        }
        if !ready.contains("leads at term") { _ = try socket.wait(for: "leads at term") }
        #expect(!socket.seen.contains { $0.contains("WATCHDOG") }, "nobody asked for it")
        member.kill(SIGTERM)
        #expect(try socket.wait(for: "STOPPING=1").contains("STATUS=Stopping"))
        #expect(member.wait() == -SIGTERM)
    }

    /// A paused process sends nothing, and continues afterwards.
    @Test func theWatchdogIsFedByTheLoop() throws {
        let folder = try TemporaryDirectory()
        let socket = try NotifySocket(folder.path("notify"))
        let member = try start(
            MemberSetup(in: folder),
            environment: ["NOTIFY_SOCKET": folder.path("notify"), "WATCHDOG_USEC": "100000"])
        for _ in 0..<5 { _ = try socket.wait(for: "WATCHDOG=1") }
        member.kill(SIGSTOP)
        socket.drain()
        #expect(!socket.receives(withinMilliseconds: 500))
        member.kill(SIGCONT)
        _ = try socket.wait(for: "WATCHDOG=1")
    }

    @Test func aWatchdogOfAnotherProcessIsNotFed() throws {
        let folder = try TemporaryDirectory()
        let socket = try NotifySocket(folder.path("notify"))
        let member = try start(
            MemberSetup(in: folder),
            environment: [
                "NOTIFY_SOCKET": folder.path("notify"), "WATCHDOG_USEC": "1000",
                "WATCHDOG_PID": "1",
            ])
        _ = try socket.wait(for: "leads at term")
        #expect(!socket.seen.contains { $0.contains("WATCHDOG") })
        withExtendedLifetime(member) {}
    }

    /// A founder is ready before it has a quorum. Otherwise systemd would kill the first of three
    /// after 90 s, and a start in sequence would never end.
    @Test func readyWithoutAQuorum() throws {
        let folder = try TemporaryDirectory()
        let socket = try NotifySocket(folder.path("notify"))
        let ports = try FreePorts.take(2)
        let others = ports.enumerated().map { "o\($0)=http://127.0.0.1:\($1)" }
        let member = try start(
            MemberSetup(in: folder), environment: ["NOTIFY_SOCKET": folder.path("notify")],
            others: others)
        #expect(try socket.wait(for: "READY=1").contains("waiting for a leader"))
        withExtendedLifetime(member) {}
    }

    /// Only a unit that was written for kvd has a watchdog.
    @Test(arguments: [false, true])
    func aFlagOfEtcd3DelaysReadinessInEtcdsUnit(hasWatchdog: Bool) throws {
        let folder = try TemporaryDirectory()
        let socket = try NotifySocket(folder.path("notify"))
        var environment = ["NOTIFY_SOCKET": folder.path("notify"), "ETCD_ENABLE_V2": "true"]
        if hasWatchdog { environment["WATCHDOG_USEC"] = "30000000" }
        let member = try start(
            MemberSetup(in: folder), environment: environment,
            others: [MemberSetup.list([MemberSetup("m2", in: folder)])])
        #expect(try socket.wait(for: "STATUS=").contains("READY=1") == hasWatchdog)
        withExtendedLifetime(member) {}
    }

    @Test(arguments: [true, false])
    func aMemberWithV3DataIsReadyWhenItHasJoinedOrTheOthersAreStopped(joins: Bool) throws {
        let cluster = try KvdCluster(size: 2).started()
        let put = try cluster.client(0).json("POST", "/v3/kv/put", #"{"key":"YQ=="}"#)
        try #require(put.status == 200)
        let other = try #require(cluster.members[1])
        other.kill(SIGSTOP)
        cluster.members[0]?.stop(SIGKILL)
        let path = cluster.folder.path("notify")
        let socket = try NotifySocket(path)
        let member = try start(
            cluster.setups[0], environment: ["NOTIFY_SOCKET": path, "WATCHDOG_USEC": "100000"])
        _ = try socket.wait(for: "waiting for a leader")
        for _ in 0..<60 { _ = try socket.wait(for: "WATCHDOG=1") }
        try #require(!socket.seen.contains { $0.contains("READY=1") })
        other.kill(joins ? SIGCONT : SIGKILL)
        #expect(try socket.wait(for: "READY=1").contains("of 2 members") == joins)
        withExtendedLifetime((member, cluster)) {}
    }

    /// The unit and cloud-config's drop-in use only variables that kvd knows, and start with them.
    @Test func theUnitsVariablesAreKnown() throws {
        let folder = ProcessSupport.packageFolder.appendingPathComponent("Scripts/systemd")
        var environment: [String: String] = [:]
        for file in ["etcd2.service", "20-cloudinit.conf"] {
            let text = try String(
                contentsOf: folder.appendingPathComponent(file), encoding: .utf8)
            for line in text.split(separator: "\n") where line.hasPrefix("Environment=") {
                let setting = line.dropFirst("Environment=".count).trimmingCharacters(
                    in: CharacterSet(charactersIn: "\""))
                let parts = setting.split(separator: "=", maxSplits: 1).map(String.init)
                environment[parts[0]] = parts[1].replacingOccurrences(of: "%m", with: "0123")
            }
        }
        #expect(environment.count >= 8)
        environment["COREOS_PRIVATE_IPV4"] = "10.0.0.5"
        environment["COREOS_PUBLIC_IPV4"] = "203.0.113.5"
        let temporary = try TemporaryDirectory()
        let process = try KvdProcess(
            arguments: ["--check"], clientPort: 0, logPath: temporary.path("log"),
            environment: environment)
        #expect(process.wait() == 0, "\(process.log)")
        #expect(!process.log.contains("unrecognized"), "\(process.log)")
        #expect(process.log.contains("nothing is wrong with them"), "\(process.log)")
    }

    /// - Parameter others: the entries of further members in `--initial-cluster`.
    private func start(
        _ setup: MemberSetup, environment: [String: String], others: [String] = []
    ) throws -> KvdProcess {
        let list = ([MemberSetup.list([setup])] + others).joined(separator: ",")
        return try setup.start(
            .otherFlags, adding: MemberSetup.fastTiming + ["--initial-cluster", list],
            environment: environment)
    }
}

/// A datagram socket, bound to a path or, after `@`, to an abstract name.
private final class NotifySocket {
    private let socket: Int32
    /// All received datagrams, in order.
    private(set) var seen: [String] = []

    init(_ path: String) throws {
        socket = Glibc.socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
        var name = Array(path.utf8)
        if name[0] == UInt8(ascii: "@") { name[0] = 0 } else { name.append(0) }
        let address = withUnsafeBytes(of: sa_family_t(AF_UNIX)) { Array($0) } + name
        let status = address.withUnsafeBytes {
            bind(
                socket, $0.baseAddress!.assumingMemoryBound(to: sockaddr.self),
                socklen_t(address.count))
        }
        guard status == 0 else { throw HarnessError("bind: errno \(errno)") }
    }

    deinit { close(socket) }

    /// Waits for the next datagram that contains `text`.
    func wait(for text: String) throws -> String {
        try waitFor("a note with \(text); there were \(seen)") { () -> String? in
            while let note = receive() {
                seen.append(note)
                if note.contains(text) { return note }
            }
            return nil
        }
    }

    func drain() { while receives(withinMilliseconds: 50) { _ = receive() } }

    func receives(withinMilliseconds timeout: Int32) -> Bool {
        var poll = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        return Glibc.poll(&poll, 1, timeout) == 1
    }

    private func receive() -> String? {
        var buffer = [UInt8](repeating: 0, count: 4096)
        let count = recv(socket, &buffer, buffer.count, Int32(MSG_DONTWAIT))
        return count > 0 ? String(decoding: buffer[..<count], as: UTF8.self) : nil
    }
}
