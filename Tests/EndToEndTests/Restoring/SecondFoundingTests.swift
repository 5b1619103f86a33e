import Cluster
import Foundation
import ProcessSupport
import RaftModel
import TestSupport
import TestTraits
import Testing

/// A founder begins twice. The two others stay connected, and each works with one of its dirs.
@Suite(.long) struct SecondFoundingTests {
    private static let neverCampaigns = [
        "--election-timeout", "50000", "--initial-election-tick-advance=false",
    ]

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

        for n in 1..<3 { try cluster.start(n, adding: Self.neverCampaigns) }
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

        #expect(left.isRunning)
        let log = try Invocation(built: "kvd-dump", ["wal", cluster.setups[1].dataDirectory])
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
