import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Real members whose syncs do not end.
@Suite(.serialized) struct StalledMemberTests {
    private func put(_ value: String, on n: Int, _ cluster: KvdCluster) throws {
        try waitUntil("a write on member \(n)") {
            try cluster.client(n).request("PUT", "/v2/keys/k", form: "value=\(value)").status < 300
        }
    }

    @Test func aLeaderHandsOverSaysWhyAndComesBack() throws {
        let cluster = try KvdCluster(size: 3)
        let disks = try (0..<3).map { _ in try StallingDisk() }
        for n in 0..<3 { try cluster.start(n, environment: disks[n].environment) }
        try cluster.waitReady()
        func get(_ path: String, on n: Int) throws -> HTTPResponse {
            try cluster.client(n).request("GET", path)
        }
        func leads(_ n: Int) throws -> Bool {
            try get("/v2/stats/self", on: n).text.contains("StateLeader")
        }
        var victim = 0
        try waitUntil("a leader") {
            victim = (victim + 1) % 3
            return try leads(victim)
        }
        try disks[victim].stall()
        try put("during", on: (victim + 1) % 3, cluster)
        try waitUntil("it knows") { try get("/health", on: victim).text.contains("stalled") }
        try waitUntil("it hands over") { try !leads(victim) }
        try put("last", on: (victim + 1) % 3, cluster)
        #expect(try get("/health", on: victim).status == 503)
        let read = try get("/v2/keys/k", on: victim)
        #expect(read.status == 500 && read.text.contains("disk is stalled"), "\(read.text)")
        #expect(try get("/v2/status", on: victim).text.contains("disk-stalled"))
        #expect(cluster.members[victim]?.log.contains("the disk is stalled") == true)

        disks[victim].resume()
        try waitUntil("it serves") { try get("/health", on: victim).status == 200 }
        // It is healthy as soon as its disk is, which can be before it has caught up.
        try waitUntil("it has the last write") {
            try get("/v2/keys/k", on: victim).node["value"] as? String == "last"
        }
    }
}
