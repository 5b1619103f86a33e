import CEpoll
import Glibc
import LoadGenerator
import TestSupport

/// A running cluster with empty data dirs, on free loopback ports. Its members end, and its files
/// are removed, when the object is released.
final class ServerCluster {
    struct Member {
        let endpoint: Endpoint
        let dataDir: String
        let command: [String]
        let log: String
        fileprivate(set) var process: ChildProcess
    }

    let server: ServerProgram
    private(set) var members: [Member] = []
    private let folder: TemporaryDirectory
    private let proxy: PeerProxy?
    private let takesWrite: (Endpoint) -> Bool

    private static let startPatience: Duration = .seconds(30)
    /// A member with many gigabytes takes minutes to load them, or to fetch them.
    private static let loadPatience: Duration = .seconds(600)

    /// Returns when every member has taken a write. Throws `.program` with the end of the log if
    /// one does not.
    /// - Parameters:
    ///   - otherClientURL: a further URL for clients, and the flags that it needs.
    ///   - roundTrip: is added to the traffic between members; nil for direct connections.
    ///   - takesWrite: makes a write on a member.
    init(
        _ server: ServerProgram, memberCount: Int = 1, otherClientURL: String? = nil,
        flags: [String] = [], roundTrip: Duration? = nil,
        takesWrite: @escaping (Endpoint) -> Bool = ServerCluster.isReady
    ) throws(BenchError) {
        (self.server, self.takesWrite) = (server, takesWrite)
        folder = try BenchError.settingUp { try TemporaryDirectory() }
        proxy = try BenchError.settingUp { try roundTrip.map(ServerCluster.makeProxy) }
        let setups = try BenchError.settingUp {
            try (1...memberCount).map { number -> MemberSetup in
                var setup = try MemberSetup("m\(number)", in: folder)
                if let proxy { try setup.advertise(proxy, as: number) }
                return setup
            }
        }
        for setup in setups {
            let clientURLs = [setup.clientURL, otherClientURL].compactMap(\.self)
            let common = [
                "--listen-client-urls", clientURLs.joined(separator: ","),
                "--initial-cluster-token", "bench", "--heartbeat-interval", "100",
                "--election-timeout", "1000",
            ]
            let command = server.command + setup.arguments(.new(setups)) + common + flags
            members.append(
                Member(
                    endpoint: try Endpoint(url: setup.clientURL), dataDir: setup.dataDirectory,
                    command: command, log: setup.logPath,
                    process: try Program.start(command, log: setup.logPath)))
        }
        try awaitReady()
    }

    deinit {
        for member in members { member.process.send(SIGTERM) }
        for member in members { member.process.stop() }
        proxy?.stop()
    }

    private static func makeProxy(roundTrip: Duration) throws -> PeerProxy {
        // The proxy's thread inherits exact timers. The servers must get the usual ones again.
        _ = kvd_bench_set_timer_slack(1)
        defer { _ = kvd_bench_set_timer_slack(0) }
        return try PeerProxy(delay: roundTrip / 2)
    }

    var endpoints: [Endpoint] { members.map(\.endpoint) }

    var usage: ProcessUsage { ProcessUsage(members.map(\.process.id), folder: folder.path) }

    func leader() throws(BenchError) -> Endpoint {
        members.count == 1 ? members[0].endpoint : try LeaderLookup.leader(of: endpoints)
    }

    /// Starts a member again that has ended, and returns when every member has taken a write.
    func restart(_ index: Int) throws(BenchError) {
        try start(index)
        try awaitReady()
    }

    /// Starts a member again that has ended. Returns the time until `condition` holds for it, and
    /// the most memory that it has had resident.
    func timeRestart(
        _ index: Int, until goal: String, _ condition: (Endpoint) -> Bool
    ) throws(BenchError) -> (seconds: Double, peakBytes: Int) {
        let begun = MonotonicClock.now()
        try start(index)
        try wait(for: index, to: goal, condition)
        let seconds = (Double(MonotonicClock.now() - begun) / 1e6).rounded() / 1000
        return (seconds, ProcessFiles.number("VmHWM", of: members[index].process.id) ?? 0)
    }

    /// Sends SIGKILL to a member, and waits for its end.
    func kill(_ index: Int) {
        members[index].process.send(SIGKILL)
        members[index].process.wait(atMost: Self.startPatience)
    }

    /// Throws `.program` with the end of the member's log if it ends, or if its time is up.
    func wait(
        for index: Int, to goal: String, patience: Duration = ServerCluster.loadPatience,
        _ condition: (Endpoint) -> Bool
    ) throws(BenchError) {
        let (member, deadline) = (
            members[index], MonotonicClock.now() + patience.nanosecondsClamped
        )
        while !condition(member.endpoint) {
            if MonotonicClock.now() > deadline || !member.process.isRunning {
                let log = (FileText.read(member.log) ?? "").suffix(1000)
                throw BenchError(
                    .program(server.name, reason: "a member does not \(goal)"),
                    advice: "Its log ends with:\n\(log)")
            }
            usleep(5000)
        }
    }

    private func start(_ index: Int) throws(BenchError) {
        members[index].process = try Program.start(
            members[index].command, log: members[index].log)
    }

    private func awaitReady() throws(BenchError) {
        for index in members.indices {
            try wait(for: index, to: "get ready", patience: Self.startPatience, takesWrite)
        }
    }

    /// Returns whether the member knows a leader and has taken a write.
    static func isReady(_ endpoint: Endpoint) -> Bool {
        do throws(BenchError) {
            guard try endpoint.request("GET", "/v2/members/leader").status == 200 else {
                return false
            }
            let answer = try endpoint.request("PUT", "/v2/keys/ready?value=1")
            return answer.status == 200 || answer.status == 201
        } catch {
            return false
        }
    }

    /// Returns a value for `otherClientURL`.
    static func freeSecureURL() throws(BenchError) -> String {
        try BenchError.settingUp { "https://127.0.0.1:\(try FreePorts.take(1)[0])" }
    }
}
