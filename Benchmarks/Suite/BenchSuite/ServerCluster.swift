import FoundationEssentials
import Glibc
package import LoadGenerator
import TestSupport

/// A running cluster with empty data dirs, on free loopback ports. Its members end, and its files
/// are removed, when the object is released.
package final class ServerCluster {
    package struct Member {
        package let endpoint: Endpoint
        package let dataDir: String
        let command: [String]
        let log: String
        fileprivate(set) var process: ChildProcess
    }

    package let server: ServerProgram
    package private(set) var members: [Member] = []
    private let folder: String
    private let delayLine: DelayLine?
    private let takesWrite: (Endpoint) -> Bool

    private static let portMin = 23791
    private static let startPatience: Duration = .seconds(30)
    /// A member with many gigabytes takes minutes to load them, or to fetch them.
    private static let loadPatience: Duration = .seconds(600)

    /// Returns when every member has taken a write. Throws `.program` with the end of the log if
    /// one does not.
    /// - Parameters:
    ///   - folder: must not exist.
    ///   - otherClientURL: a further URL for clients, and the flags that it needs.
    ///   - roundTrip: is added to the traffic between members; nil for direct connections.
    ///   - takesWrite: makes a write on a member; nil for one of the v2 API.
    package init(
        _ server: ServerProgram, memberCount: Int = 1, folder: String,
        otherClientURL: String? = nil, flags: [String] = [], roundTrip: Duration? = nil,
        takesWrite: ((Endpoint) -> Bool)? = nil
    ) throws(BenchError) {
        self.takesWrite = takesWrite ?? Self.isReady
        self.server = server
        self.folder = folder
        let urls = Self.freePorts(2 * memberCount).map { "http://127.0.0.1:\($0)" }
        let names = (1...memberCount).map { "m\($0)" }
        let listened = Array(urls.suffix(memberCount))
        delayLine = try roundTrip.map { time throws(BenchError) in
            try DelayLine(to: listened, roundTrip: time)
        }
        let peers = delayLine?.urls ?? listened
        let cluster = zip(names, peers).map { "\($0)=\($1)" }.joined(separator: ",")
        _ = mkdir(folder, 0o755)
        for (index, (name, peerURL)) in zip(names, peers).enumerated() {
            let clientURLs = [urls[index], otherClientURL].compactMap(\.self)
            let dataDir = "\(folder)/\(name)"
            let command =
                server.command + [
                    "--name", name, "--data-dir", dataDir,
                    "--listen-client-urls", clientURLs.joined(separator: ","),
                    "--advertise-client-urls", urls[index], "--listen-peer-urls", listened[index],
                    "--initial-advertise-peer-urls", peerURL, "--initial-cluster", cluster,
                    "--initial-cluster-state", "new", "--initial-cluster-token", "bench",
                    "--heartbeat-interval", "100", "--election-timeout", "1000",
                ] + flags
            members.append(
                Member(
                    endpoint: try Endpoint(url: urls[index]), dataDir: dataDir, command: command,
                    log: "\(dataDir).log",
                    process: try Program.start(command, log: "\(dataDir).log")))
        }
        try awaitReady()
    }

    deinit {
        for member in members { member.process.send(SIGTERM) }
        for member in members { member.process.stop() }
        try? FileManager.default.removeItem(atPath: folder)
    }

    package var endpoints: [Endpoint] { members.map(\.endpoint) }

    var usage: ProcessUsage { ProcessUsage(members.map(\.process.id), folder: folder) }

    package func leader() throws(BenchError) -> Endpoint {
        members.count == 1 ? members[0].endpoint : try LeaderLookup.leader(of: endpoints)
    }

    /// Starts a member again that has ended, and returns when every member has taken a write.
    func restart(_ index: Int) throws(BenchError) {
        try start(index)
        try awaitReady()
    }

    /// Starts a member again that has ended. Returns the seconds until `condition` holds for it.
    func timeRestart(
        _ index: Int, until goal: String, _ condition: (Endpoint) -> Bool
    ) throws(BenchError) -> Double {
        let begun = MonotonicClock.now()
        try start(index)
        try wait(for: index, to: goal, condition)
        return (Double(MonotonicClock.now() - begun) / 1e6).rounded() / 1000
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

    /// Returns free ports. They lie below those that the kernel gives to
    /// outgoing connections.
    static func freePorts(_ count: Int) -> [Int] {
        var ports: [Int] = []
        var port = portMin
        while ports.count < count, port <= UInt16.max {
            defer { port += 1 }
            guard let endpoint = try? Endpoint(url: "http://127.0.0.1:\(port)"),
                let (descriptor, _) = try? Socket.listening(at: endpoint)
            else { continue }
            Socket.close(descriptor)
            ports.append(port)
        }
        return ports
    }
}
