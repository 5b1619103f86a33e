import Foundation
import ProcessSupport
import TestSupport

/// A member under test: its addresses, its data dir, and its process while it runs.
package final class ChaosMember {
    let number: Int
    let setup: MemberSetup
    /// The host of its peer URL.
    let host: String
    private let environment: [String: String]
    /// The id in the cluster; empty until the cluster has told it.
    var id = ""
    var process: KvdProcess?
    var isPaused = false
    private var startsCount = 0

    init(number: Int, _ setup: MemberSetup, host: String, environment: [String: String]) {
        (self.number, self.setup, self.host, self.environment) = (number, setup, host, environment)
    }

    var name: String { setup.name }
    package var clientPort: Int { setup.clientPort }
    /// Whether the process runs and is not paused.
    var isUp: Bool { process != nil && !isPaused }

    func start(_ origin: MemberSetup.Origin, flags: [String]) throws {
        startsCount += 1
        // Each start has a log of its own, as an earlier one may explain the restart.
        var setup = setup
        setup.logPath = "\(setup.logPath.dropLast("log".count))\(startsCount).log"
        process = try setup.start(origin, adding: flags, environment: environment)
    }

    /// A connection with a short time limit, as the member may be paused or cut off.
    func client(timeoutMilliseconds: Int = 2000) throws -> HTTPConnection {
        let client = try HTTPConnection(port: clientPort)
        client.timeout = .milliseconds(timeoutMilliseconds)
        return client
    }

    func killNine() {
        process?.stop(SIGKILL)
        (process, isPaused) = (nil, false)
    }

    func terminate() throws {
        if let status = process?.stop(SIGTERM), status != -SIGTERM {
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
