import Foundation
import ProcessSupport
import TestSupport
import Testing

/// `--force-new-cluster` drops lost members, and no others.
@Suite struct ForgottenForceTests {
    private let cluster: KvdCluster

    init() throws {
        cluster = try KvdCluster(size: 2).started()
    }

    /// Restarts the first member, and returns the number of members that it lists.
    private func restart(isForced: Bool) throws -> Int? {
        cluster.members[0]?.stop(SIGTERM)
        try cluster.start(0, adding: isForced ? ["--force-new-cluster"] : [])
        try waitUntil("a read") {
            (try? cluster.client(0).request("GET", "/v2/keys/"))?.status == 200
        }
        return (try cluster.client(0).request("GET", "/v2/members").json["members"] as? [Any])?
            .count
    }

    @Test func membersThatMakeAQuorumStay() throws {
        #expect(try restart(isForced: true) == 2)
        try cluster.waitReady()
        try waitUntil("the status names the flag") {
            try cluster.client(0).request("GET", "/v2/status").text.contains("--force-new-cluster")
        }
    }

    @Test func membersThatWereAddedSinceStayAlsoWhileTheyAreDown() throws {
        cluster.killNine(1)
        #expect(try restart(isForced: true) == 1)
        try cluster.waitReady()
        let urls = #"{"peerURLs":["http://127.0.0.1:\#(cluster.peerPorts[1])"]}"#
        try #require(try cluster.client(0).json("POST", "/v2/members", urls).status == 201)
        #expect(try restart(isForced: true) == 2)
        #expect(try restart(isForced: false) == 2)
        #expect(try restart(isForced: true) == 1)
    }

    @Test func membersThatMakeAQuorumStayAlsoIfTheLogIsDamaged() throws {
        let three = try KvdCluster(size: 3).started()
        for number in 0..<300 { _ = try three.client(0).request("PUT", "/v2/keys/\(number)") }
        three.members[0]?.stop(SIGTERM)
        try three.damageLog(of: 0)
        try three.start(0, adding: ["--rejoin", "--force-new-cluster"])
        #expect(try memberCount(of: three, at: 0) == 3)
    }

    /// A service manager repeats the start, also while the others are down.
    @Test func aRefusedStartCountsAsThePreviousOne() throws {
        let three = try KvdCluster(size: 3).started()
        for number in 0..<300 { _ = try three.client(0).request("PUT", "/v2/keys/\(number)") }
        three.members[0]?.stop(SIGTERM)
        try three.damageLog(of: 0)
        for reason in ["the cluster has a quorum", "the previous start also used it"] {
            try three.start(0, adding: ["--force-new-cluster"])
            let refused = try #require(three.members[0])
            try waitUntil("the refusal") { !refused.isRunning }
            #expect(refused.log.contains(reason))
            for other in [1, 2] { three.killNine(other) }
        }
    }

    @Test func aLearnerIsDroppedToo() throws {
        try cluster.prepareMember()
        let learner =
            #"{"peerURLs":["http://127.0.0.1:\#(cluster.peerPorts[2])"],"isLearner":true}"#
        try #require(
            try cluster.client(0).json("POST", "/v3/cluster/member/add", learner).status == 200)
        cluster.killNine(1)
        #expect(try restart(isForced: true) == 1)
        let list = try cluster.client(0).json("POST", "/v3/cluster/member/list", "{}").text
        #expect(!list.contains("isLearner"))
    }

    @Test func aMemberThatAcceptsConnectionsAndDoesNotAnswerStays() throws {
        cluster.members[1]?.kill(SIGSTOP)
        defer { cluster.killNine(1) }
        #expect(try restart(isForced: true) == 2)
    }

    private func memberCount(of cluster: KvdCluster, at n: Int) throws -> Int? {
        try waitUntil("a write") {
            (try? cluster.client(n).request("PUT", "/v2/keys/k"))?.status ?? 500 < 300
        }
        return (try cluster.client(n).request("GET", "/v2/members").json["members"] as? [Any])?
            .count
    }

    @Test func foundersStayOneCluster() throws {
        let new = try KvdCluster(size: 2, extra: ["--force-new-cluster"])
        for n in 0..<2 { try new.start(n) }
        #expect(try memberCount(of: new, at: 0) == 2)
    }

    @Test func aNewMemberJoins() throws {
        try cluster.prepareMember()
        let urls = #"{"peerURLs":["http://127.0.0.1:\#(cluster.peerPorts[2])"]}"#
        try #require(try cluster.client(0).json("POST", "/v2/members", urls).status == 201)
        try cluster.start(2, .existing(cluster.setups), adding: ["--force-new-cluster"])
        #expect(try memberCount(of: cluster, at: 2) == 3)
    }

    @Test func aLearnerStaysBesideAQuorumAndKeepsItsURLWithoutOne() throws {
        try cluster.prepareMember()
        let url = "http://127.0.0.1:\(cluster.peerPorts[2])"
        let learner = #"{"peerURLs":["\#(url)"],"isLearner":true}"#
        try #require(
            try cluster.client(0).json("POST", "/v3/cluster/member/add", learner).status == 200)
        func start(isForced: Bool) throws {
            cluster.members[2]?.stop(SIGTERM)
            try cluster.start(
                2, .existing(cluster.setups), adding: isForced ? ["--force-new-cluster"] : [])
            try cluster.members[2]?.waitReady()
        }
        try start(isForced: false)
        try start(isForced: true)
        try #require(cluster.members[2]?.log.contains("has no effect") == true)
        try start(isForced: false)
        for n in 0..<2 { cluster.killNine(n) }
        try start(isForced: true)
        #expect(try memberCount(of: cluster, at: 2) == 1)
        #expect(try cluster.client(2).request("GET", "/v2/members").text.contains(url))
    }
}
