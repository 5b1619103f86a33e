import Foundation
import ProcessSupport
import TestSupport

/// A member under test: its addresses, its data dir, and its process while it runs.
package final class ChaosMember {
    let number: Int
    let name: String
    package let clientPort: Int
    let peerPort: Int
    /// The proxy's port, which the other members use.
    let advertisedPort: Int
    let dataDirectory: String
    let folder: String
    /// The id in the cluster; empty until the cluster has told it.
    var id = ""
    var process: KvdProcess?
    var isPaused = false
    private var startsCount = 0

    init(
        number: Int, folder: String, dataDirectory: String, ports: [Int], advertisedPort: Int
    ) {
        precondition(ports.count == 2)
        self.number = number
        name = "m\(number)"
        (clientPort, peerPort, self.advertisedPort) = (ports[0], ports[1], advertisedPort)
        (self.folder, self.dataDirectory) = (folder, dataDirectory)
    }

    var clientURL: String { "http://127.0.0.1:\(clientPort)" }
    var advertisedURL: String { "http://127.0.0.1:\(advertisedPort)" }
    /// Whether the process runs and is not paused.
    var isUp: Bool { process != nil && !isPaused }

    func start(cluster: String, isExisting: Bool, flags: [String]) throws {
        startsCount += 1
        process = try KvdProcess(
            arguments: [
                "--name", name, "--data-dir", dataDirectory,
                "--listen-client-urls", clientURL, "--advertise-client-urls", clientURL,
                "--listen-peer-urls", "http://127.0.0.1:\(peerPort)",
                "--initial-advertise-peer-urls", advertisedURL,
                "--initial-cluster", cluster,
                "--initial-cluster-state", isExisting ? "existing" : "new",
            ] + flags,
            // Each start has a log of its own, as an earlier one may explain the restart.
            clientPort: clientPort, logPath: "\(folder)/\(name).\(startsCount).log")
    }

    /// A connection with a short time limit, as the member may be paused or cut off.
    func client(timeoutMilliseconds: Int = 2000) throws -> HTTPConnection {
        let client = try HTTPConnection(port: clientPort)
        client.timeout = .milliseconds(timeoutMilliseconds)
        return client
    }

    func killNine() {
        process?.kill(SIGKILL)
        process?.wait()
        (process, isPaused) = (nil, false)
    }

    func terminate() throws {
        process?.kill(SIGTERM)
        if let status = process?.wait(), status != -SIGTERM {
            throw ChaosError("\(name) ended with \(status) when told to stop:\n\(logTail)")
        }
        process = nil
    }

    func pause() {
        process?.kill(SIGSTOP)
        isPaused = true
    }

    func resume() {
        process?.kill(SIGCONT)
        isPaused = false
    }

    /// A client with a watch that never fires, as most members in use have; nil if the member
    /// cannot be reached.
    func watch() -> HTTPConnection? {
        guard let client = try? client() else { return nil }
        try? client.send("GET", "/v2/keys/chaos/never?wait=true")
        return client
    }

    /// Whether the snapshots match the state that they were taken of.
    func checkSnapshots() throws {
        let page = try client(timeoutMilliseconds: 5000).request("GET", "/metrics").text
        let count = Self.figure("kvd_snapshot_failed_read_backs_total", in: page) ?? 0
        guard count > 0 else { return }
        throw ChaosError("\(name): \(count) snapshots did not read back; its log:\n\(logTail)")
    }

    /// A value of the metrics page.
    static func figure(_ name: String, in metrics: String) -> Double? {
        for line in metrics.split(separator: "\n") where line.hasPrefix("\(name) ") {
            return Double(line.dropFirst(name.count + 1))
        }
        return nil
    }

    /// Throws if the process has ended by itself.
    func checkRuns() throws {
        guard let process, !process.isRunning else { return }
        throw ChaosError("\(name) has ended with \(process.wait()); its log:\n\(logTail)")
    }

    var logTail: String {
        (process?.log ?? "").split(separator: "\n").suffix(40).joined(separator: "\n")
    }
}
