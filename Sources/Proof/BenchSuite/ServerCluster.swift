import BlockingHTTP
package import LoadGenerator
import Processes

import FoundationEssentials
import Glibc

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

    private static let portMin = 23791
    private static let startPatience: Duration = .seconds(30)

    /// Returns when every member has taken a write. Throws `.program` with the end of the log if
    /// one does not.
    /// - Parameters:
    ///   - folder: must not exist.
    ///   - otherClientURL: a further URL for clients, and the flags that it needs.
    package init(
        _ server: ServerProgram, memberCount: Int = 1, folder: String,
        otherClientURL: String? = nil, flags: [String] = []
    ) throws(BenchError) {
        self.server = server
        self.folder = folder
        let urls = Self.freePorts(2 * memberCount).map { "http://127.0.0.1:\($0)" }
        let names = (1...memberCount).map { "m\($0)" }
        let peers = urls.suffix(memberCount)
        let cluster = zip(names, peers).map { "\($0)=\($1)" }.joined(separator: ",")
        _ = mkdir(folder, 0o755)
        for (index, (name, peerURL)) in zip(names, peers).enumerated() {
            let clientURLs = [urls[index], otherClientURL].compactMap(\.self)
            let dataDir = "\(folder)/\(name)"
            let command =
                server.command + [
                    "--name", name, "--data-dir", dataDir,
                    "--listen-client-urls", clientURLs.joined(separator: ","),
                    "--advertise-client-urls", urls[index], "--listen-peer-urls", peerURL,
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

    /// Starts a member again that has ended.
    func restart(_ index: Int) throws(BenchError) {
        members[index].process = try Program.start(
            members[index].command, log: members[index].log)
        try awaitReady()
    }

    private func awaitReady() throws(BenchError) {
        let deadline = MonotonicClock.now() + Self.startPatience.nanosecondsClamped
        for member in members {
            while !Self.isReady(member.endpoint) {
                if MonotonicClock.now() > deadline || !member.process.isRunning {
                    let log = (FileText.read(member.log) ?? "").suffix(1000)
                    throw BenchError(
                        .program(server.name, reason: "a member does not get ready"),
                        advice: "Its log ends with:\n\(log)")
                }
                usleep(20_000)
            }
        }
    }

    private static func isReady(_ endpoint: Endpoint) -> Bool {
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
    private static func freePorts(_ count: Int) -> [Int] {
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
