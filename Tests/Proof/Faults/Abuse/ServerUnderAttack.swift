import Foundation
package import LoadGenerator
package import ProcessSupport
package import TestSupport

/// The kvd under attack: a single member in its own process.
package final class ServerUnderAttack {
    package let cluster: KvdCluster
    package let clientPort: Endpoint
    package let peerPort: Endpoint
    /// The ids that every answer contains.
    package private(set) var clusterID = ""
    package private(set) var memberID = ""

    /// A short event history, which `LightClient.prepare` fills. Later growth is caused by the
    /// attack.
    package static let flags = ["--history-events", "1000"]

    package init(adding flags: [String] = []) throws {
        cluster = try KvdCluster(size: 1, extra: Self.flags + flags)
        clientPort = try Endpoint(url: "http://127.0.0.1:\(cluster.clientPorts[0])")
        peerPort = try Endpoint(url: "http://127.0.0.1:\(cluster.peerPorts[0])")
        try cluster.startAndWait(0)
        let members = try cluster.client(0).request("GET", "/v2/members")
        clusterID = members["x-etcd-cluster-id"] ?? ""
        let list = members.json["members"] as? [[String: Any]]
        memberID = list?.first?["id"] as? String ?? ""
        guard !clusterID.isEmpty, !memberID.isEmpty else {
            throw HarnessError("kvd's answer has no ids: \(members.text)")
        }
    }

    /// Why the process has ended, or nil if it is running.
    package var end: String? {
        guard let process = cluster.members[0] else { return "it was never started" }
        guard !process.isRunning else { return nil }
        return "kvd has ended, \(process.wait()); its log ends with:\n"
            + process.log.split(separator: "\n").suffix(20).joined(separator: "\n")
    }

    package var log: String { cluster.members[0]?.log ?? "" }

    package func footprint() throws -> Footprint {
        guard let process = cluster.members[0] else { throw HarnessError("no process") }
        return try Footprint(of: process.processID)
    }

    /// Returns the footprint once the number of descriptors is stable.
    package func restingFootprint() throws -> Footprint {
        var last = try footprint()
        var sameSince = ContinuousClock.now
        try waitUntil("descriptors that stay the same") {
            let now = try footprint()
            if now.descriptorCount != last.descriptorCount { sameSince = .now }
            last = now
            return ContinuousClock.now - sameSince > .milliseconds(300)
        }
        return last
    }

    package func request(
        _ method: String, _ path: String, form: String? = nil
    ) throws -> HTTPResponse {
        try cluster.client(0).request(method, path, form: form)
    }

    func answersNewClient() -> Bool {
        let client = try? HTTPConnection(port: cluster.clientPorts[0], timeout: .seconds(5))
        return (try? client?.request("GET", "/version").status) == 200
    }

    /// Lowers the running process's limit of descriptors.
    func limitDescriptors(to count: Int) throws {
        guard let process = cluster.members[0] else { throw HarnessError("no process") }
        try Invocation(["prlimit", "--pid", "\(process.processID)", "--nofile=\(count)"]).output()
    }
}
