import Foundation
import ProcessSupport
import TestSupport
import Testing

/// What clients meet before a cluster's first v3 write.
@Suite(.serialized) struct NewClusterTests {
    private static let version3 = #"{"etcdserver":"3.5.30","etcdcluster":"3.5.0"}"#

    private func get(_ path: String, _ cluster: KvdCluster, _ n: Int) throws -> String {
        try cluster.client(n).request("GET", path).text
    }

    private func put(_ cluster: KvdCluster, _ n: Int) throws -> HTTPResponse {
        try cluster.client(n).json("POST", "/v3/kv/put", #"{"key":"YQ=="}"#)
    }

    /// Releases before 0.4.0 wrote no record.
    private func restartAsOlderCluster(_ cluster: KvdCluster, members: Range<Int>) throws {
        for n in cluster.members.indices { cluster.killNine(n) }
        for n in members {
            try FileManager.default.removeItem(
                atPath: cluster.folder.path("m\(n + 1).etcd/member/mode"))
            try cluster.start(n)
        }
        try cluster.waitReady()
    }

    @Test func twoOfThreeSayVersion3AndTakeTheFirstWrite() throws {
        let cluster = try KvdCluster(size: 3)
        try cluster.start(0)
        try waitUntil("a response") { (try? get("/version", cluster, 0)) != nil }
        #expect(try get("/version", cluster, 0) == Self.version3)
        try cluster.start(1)
        try cluster.waitReady()
        #expect(try get("/health", cluster, 0) == #"{"health": "true"}"#)
        #expect(try get("/metrics", cluster, 0).contains(#"server_version="3.5.30""#))
        let log = try #require(cluster.members[0]).log
        #expect(log.contains("etcd Version: 3.5.30") && !log.contains("cluster version to 2"))
        #expect(log.contains("because the cluster began with v3"))
        cluster.killNine(1)
        try cluster.start(1)
        try cluster.waitReady()
        try waitUntil("the first write") { try put(cluster, 1).status == 200 }
        try cluster.start(2)
        try waitUntil("the late member has the key") {
            let read = try? cluster.client(2).json("POST", "/v3/kv/range", #"{"key":"YQ=="}"#)
            return read?.text.contains(#""count":"1""#) == true
        }
    }

    @Test func anOlderClusterKeepsItsVersionAndWaitsForAllMembers() throws {
        let cluster = try KvdCluster(size: 3)
        try cluster.startAll()
        try cluster.waitReady()
        try restartAsOlderCluster(cluster, members: 0..<2)
        #expect(try get("/version", cluster, 0).contains("2.3.8"))
        #expect(cluster.members[0]?.log.contains("etcd Version: 2.3.8") == true)
        #expect(try cluster.client(0).json("GET", "/version", "{}").text == Self.version3)
        var answers: Set<String> = []
        try waitUntil("the refusal, but \(answers)") {
            let answer = try put(cluster, 0)
            try #require(answer.status != 200, "\(answers)")
            return answers.insert(answer.text).memberAfterInsert.contains("needs all members")
        }
        try cluster.start(2)
        try waitUntil("the first write") { try put(cluster, 0).status == 200 }
        #expect(try get("/version", cluster, 0) == Self.version3)
    }

    @Test(arguments: [false, true]) func aMemberThatJoinsHasItsClustersVersion(isOlder: Bool) throws
    {
        let cluster = try KvdCluster(size: 2)
        let peers = cluster.peerPorts.map { "http://127.0.0.1:\($0)" }
        try cluster.start(0, adding: ["--initial-cluster", "m1=\(peers[0])"])
        try cluster.waitReady()
        if isOlder { try restartAsOlderCluster(cluster, members: 0..<1) }
        let body = #"{"peerURLs":["\#(peers[1])"]}"#
        try #require(try cluster.client(0).json("POST", "/v2/members", body).status == 201)
        for _ in 0..<2 {
            try cluster.start(1, adding: ["--initial-cluster-state", "existing"])
            try cluster.waitReady()
            #expect(try get("/version", cluster, 1).contains(isOlder ? "2.3.8" : "3.5.30"))
            cluster.killNine(1)
        }
    }

    @Test(arguments: ["--compatibility=etcd2", "--enable-v3=false"])
    func aFlagKeepsTheVersionOfEtcd2(flag: String) throws {
        let cluster = try KvdCluster(size: 1)
        try cluster.start(0, adding: [flag])
        try cluster.waitReady()
        #expect(try get("/version", cluster, 0).contains(#""etcdserver":"2.3.8""#))
        #expect(cluster.members[0]?.log.contains("etcd Version: 2.3.8") == true)
    }
}
