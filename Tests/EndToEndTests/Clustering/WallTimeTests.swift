import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The expirations that clients see agree with their wall clock.
@Suite(.serialized) struct WallTimeTests {
    private static func expiration(_ node: [String: Any]) throws -> Date {
        let text = try #require(node["expiration"] as? String)
        return try #require(ISO8601DateFormatter().date(from: text.prefix(19) + "Z"))
    }

    /// Expects it of the answer to a write, of a read, and of an event.
    private func expectTrueExpiration(on kvd: KvdProcess) throws {
        let client = try HTTPConnection(port: kvd.clientPort)
        let before = Date()
        let put = try client.request("PUT", "/v2/keys/new", form: "value=1&ttl=600")
        // The text is cut to seconds, and the cluster's time has a tolerance.
        let allowed = before.addingTimeInterval(598)...Date().addingTimeInterval(601)
        let index = try #require(put.node["modifiedIndex"] as? Int)
        for answer in [
            put, try client.request("GET", "/v2/keys/new"),
            try client.request("GET", "/v2/keys/new?wait=true&waitIndex=\(index)"),
        ] {
            #expect(allowed.contains(try Self.expiration(answer.node)), "\(answer.text)")
        }
    }

    @Test func afterAnOutage() throws {
        let cluster = try KvdCluster(size: 1).started()
        let lock = try cluster.client(0).request("PUT", "/v2/keys/lock", form: "value=1&ttl=2")
        cluster.killNine(0)
        let end = try Self.expiration(lock.node).addingTimeInterval(2)
        try waitUntil("the lock's time is over") { Date() > end }
        try cluster.startAndWait(0)
        try expectTrueExpiration(on: try #require(cluster.members[0]))
        #expect(try cluster.client(0).request("GET", "/v2/keys/lock").status == 404)
    }

    /// The dir's last SYNC is as old as the fixture, and its files are new. So its time is behind.
    @Test func onTheDirOfAnOlderKvd() throws {
        let cluster = try KvdCluster(size: 1)
        let archive = ProcessSupport.packageFolder.appending(
            path: "Fixtures/kvd/73b9b07-log.tar.gz")
        let dir = cluster.folder.path("m1.etcd")
        try FileManager.default.createDirectory(atPath: dir, withIntermediateDirectories: true)
        try Invocation(["tar", "xzmf", archive.path, "-C", dir, "--strip-components", "2"]).output()
        try cluster.started()
        try expectTrueExpiration(on: try #require(cluster.members[0]))
    }
}
