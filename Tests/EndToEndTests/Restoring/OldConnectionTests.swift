import Cluster
import Foundation
import ProcessSupport
import RaftModel
import TestSupport
import TestTraits
import Testing

/// A member runs on while the others begin another history. Its connections are older than that.
@Suite(.long) struct OldConnectionTests {
    /// A member with these flags leaves the elections to the others.
    private static let patientTiming = [
        "--election-timeout", "20000", "--initial-election-tick-advance=false",
    ]

    /// A founder begins twice, and each of the two others works with one of its dirs.
    @Test func aMemberOfTheFirstClusterDoesNotFollowTheSecond() throws {
        let (cluster, proxy) = (try KvdCluster(size: 3), try PeerProxy())
        defer { proxy.stop() }
        for n in 0..<3 { try cluster.setups[n].advertise(proxy, as: n) }
        let ids = cluster.setups.map {
            MemberID(peerURLs: [$0.peerURL], token: Cluster.defaultToken)
        }
        for n in 0..<3 { proxy.know("\(ids[n])", as: n) }

        // An empty dir would be refused once the first has published its member.
        let (files, dir) = (FileManager.default, cluster.setups[0].dataDirectory)
        try cluster.start(0)
        try cluster.members[0]?.waitForLog("starting to connect to peer")
        cluster.killNine(0)
        try files.moveItem(atPath: dir, toPath: "\(dir).second")

        for n in 1..<3 { try cluster.start(n, adding: Self.patientTiming) }
        for n in 1..<3 { try cluster.members[n]?.waitForLog("became active") }
        proxy.set([Link(from: 0, to: 2): LinkRule(.closed)])
        try cluster.start(0)
        try put("first", on: 1, of: cluster)

        cluster.killNine(0)
        try files.removeItem(atPath: dir)
        try files.moveItem(atPath: "\(dir).second", toPath: dir)
        proxy.set([Link(from: 0, to: 1): LinkRule(.closed)])
        try cluster.start(0)
        try put("second", on: 2, of: cluster)
        let left = try #require(cluster.members[1])
        try waitUntil("the end of the old connection") {
            _ = try? cluster.client(0).request(
                "POST", "/v3/maintenance/transfer-leadership",
                form: #"{"targetID":"\#(ids[2].rawValue)"}"#)
            return left.log.contains("the connection with \(ids[2]) became inactive")
        }
        try left.waitForLog("started twice")
        try expectOnlyFirstKey(on: 1, of: cluster)
    }

    @Test func aMemberWithLaterWritesDoesNotFollowEarlierCopies() throws {
        let cluster = try KvdCluster(size: 3)
        let (files, dirs) = (FileManager.default, cluster.setups.map(\.dataDirectory))
        func startPair() throws {
            try cluster.start(0)
            try cluster.members[0]?.waitForLog("became active")
            try cluster.start(2)
        }
        try cluster.start(1, adding: Self.patientTiming)
        try startPair()
        try cluster.waitReady()
        for n in [0, 2] { cluster.killNine(n) }
        for n in [0, 2] { try files.copyItem(atPath: dirs[n], toPath: "\(dirs[n]).copy") }
        try startPair()
        try put("first", on: 1, of: cluster)

        for n in [0, 2] { cluster.killNine(n) }
        for n in [0, 2] {
            try files.removeItem(atPath: dirs[n])
            try files.moveItem(atPath: "\(dirs[n]).copy", toPath: dirs[n])
        }
        try startPair()
        try put("second", on: 2, of: cluster)
        try cluster.members[1]?.waitForLog("earlier copies")
        try expectOnlyFirstKey(on: 1, of: cluster)
    }

    private func expectOnlyFirstKey(on n: Int, of cluster: KvdCluster) throws {
        #expect(cluster.members[n]?.isRunning == true)
        let log = try Invocation(built: "kvd-dump", ["wal", cluster.setups[n].dataDirectory])
            .output()
        #expect(log.contains("/first") && !log.contains("/second"), "\(log)")
    }

    private func put(_ key: String, on n: Int, of cluster: KvdCluster) throws {
        try cluster.members[n]?.waitReady()
        try waitUntil("a write") {
            try cluster.client(n).request("PUT", "/v2/keys/\(key)", form: "value=1").status < 300
        }
    }
}
