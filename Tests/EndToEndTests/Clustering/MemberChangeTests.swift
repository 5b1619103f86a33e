import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Members added, changed and removed through the API of real processes.
@Suite struct MemberChangeTests {
    @Test func aMemberIsAddedChangedAndRemovedOnAnyMember() throws {
        let cluster = try started(KvdCluster(size: 3))
        for n in 0..<3 {
            let client = try cluster.client(n)
            let url = "http://127.0.0.1:\(n + 1)"
            let added = try client.json("POST", "/v2/members", #"{"peerURLs":["\#(url)"]}"#)
            #expect(added.status == 201, "\(added.text)")
            let id = try #require(added.json["id"] as? String)
            #expect(try waits(id, isMember: true, in: cluster))

            let again = try client.json("POST", "/v2/members", #"{"peerURLs":["\#(url)"]}"#)
            #expect(again.status == 409, "\(again.text)")
            let changed = try client.json(
                "PUT", "/v2/members/\(id)", #"{"peerURLs":["http://127.0.0.1:\#(n + 11)"]}"#)
            #expect(changed.status == 204, "\(changed.text)")

            #expect(try client.json("DELETE", "/v2/members/\(id)", "").status == 204)
            #expect(try waits(id, isMember: false, in: cluster))
            let gone = try client.json("DELETE", "/v2/members/\(id)", "")
            #expect(gone.status == 410, "\(gone.text)")
            #expect(gone.text == #"{"message":"Member permanently removed: \#(id)"}"#)
            let late = try client.json(
                "PUT", "/v2/members/\(id)", #"{"peerURLs":["http://127.0.0.1:9"]}"#)
            #expect(late.status == 500)
        }
        let put = try cluster.client(0).request("PUT", "/v2/keys/after", form: "value=1")
        #expect(put.status == 201)
    }

    /// A removed leader tells the others of its removal before it ends.
    @Test(arguments: [false, true])
    func aRemovedMemberEndsAndTheOthersGoOn(isLeader: Bool) throws {
        let cluster = try started(KvdCluster(size: 3))
        let leader = try leader(of: cluster)
        let victim = isLeader ? leader : (leader + 1) % 3
        let others = (0..<3).filter { $0 != victim }
        let id = try id(ofName: "m\(victim + 1)", in: cluster)
        // The removed member answers the request itself, before it ends.
        let answer = try cluster.client(victim).json("DELETE", "/v2/members/\(id)", "")
        #expect(answer.status == 204, "\(answer.text)")
        let process = try #require(cluster.members[victim])
        try waitUntil("the removed member ends", within: .seconds(10)) { !process.isRunning }
        #expect(process.wait() == 0)
        // A removed member does not start again.
        try cluster.start(victim)
        #expect(cluster.members[victim]?.wait() == 0)
        for n in others {
            try waitUntil("member \(n) takes writes", within: .seconds(10)) {
                try cluster.client(n).request("PUT", "/v2/keys/on", form: "value=1").status < 300
            }
            let list = try cluster.client(n).request("GET", "/v2/members").text
            #expect(!list.contains(id))
        }
        // One of the remaining two can be removed as well.
        let nextLeader = try self.leader(of: cluster)
        let nextID = try self.id(ofName: "m\(nextLeader + 1)", in: cluster)
        let last = try #require(others.first { $0 != nextLeader })
        let removed = try cluster.client(last).json("DELETE", "/v2/members/\(nextID)", "")
        #expect(removed.status == 204, "\(removed.text)")
        try waitUntil("the last takes writes", within: .seconds(10)) {
            try cluster.client(last).request("PUT", "/v2/keys/on", form: "value=2").status < 300
        }
    }

    /// The removed leader hands over first, so the next write finds another one.
    @Test(.long, arguments: [2, 3], [0, 1])
    func nobodyWaitsForARemovedLeader(size: Int, distance: Int) throws {
        // No stall that the client outlasts starts an election.
        let cluster = try KvdCluster(
            size: size, extra: ["--heartbeat-interval", "100", "--election-timeout", "20000"])
        try cluster.startAll()
        try cluster.waitReady(within: .seconds(120))
        try waitUntilPublished(cluster)
        let leader = try leader(of: cluster)
        let term = try #require(
            try cluster.client(leader).request("GET", "/v2/status").json["term"] as? Int)
        let (asked, other) = ((leader + distance) % size, (leader + 1) % size)
        let id = try id(ofName: "m\(leader + 1)", in: cluster)
        let answer = try cluster.client(asked).json("DELETE", "/v2/members/\(id)", "")
        #expect(answer.status == 204, "\(answer.text)")
        let process = try #require(cluster.members[leader])
        try waitUntil("the removed member ends") { !process.isRunning }
        #expect(process.wait() == 0)
        let put = try cluster.client(other).request("PUT", "/v2/keys/next", form: "value=1")
        #expect(put.status == 201, "\(put.text)")
        #expect(process.log.contains("transfers leadership first"))
        // Only an election after a timeout begins with pre-votes.
        let logs = cluster.members.compactMap { $0?.log }.joined()
        #expect(!logs.contains("became pre-candidate at term \(term)\n"), "\(logs)")
    }

    /// Members move to other addresses or to TLS. Each change is announced to the cluster before
    /// the member restarts. Writes continue.
    @Test func membersMoveAfterTheirURLsWereChanged() throws {
        let cluster = try started(KvdCluster(size: 3))
        let ports = try FreePorts.take(3)
        for n in 0..<3 {
            let id = try id(ofName: "m\(n + 1)", in: cluster)
            let changed = try cluster.client(0).json(
                "PUT", "/v2/members/\(id)", #"{"peerURLs":["http://127.0.0.1:\#(ports[n])"]}"#)
            #expect(changed.status == 204, "\(changed.text)")
        }
        func write(_ round: Int, on members: [Int]) throws {
            for n in members {
                let put = try cluster.client(n).request(
                    "PUT", "/v2/keys/\(round)", form: "value=\(n)")
                #expect(put.status < 300, "\(put.text)")
            }
        }
        for round in 0..<10 { try write(round, on: [0, 1, 2]) }
        let logs = cluster.members.compactMap { $0?.log }.joined()
        // A stall of the machine ends streams, too. So does a member that missed the election.
        let hasOtherCause = ["nothing came", "reconnecting to leader"].contains {
            logs.contains($0)
        }
        #expect(!logs.contains("lost peer") || hasOtherCause, "\(logs)")
        for n in 0..<3 {
            cluster.members[n]?.stop(SIGTERM)
            try write(20 + n, on: [(n + 1) % 3, (n + 2) % 3])
            try cluster.start(n, peerPort: ports[n])
            try cluster.members[n]?.waitReady()
            try write(30 + n, on: [0, 1, 2])
        }
    }

    /// A cluster can grow with members that were never started, and with a strict check.
    @Test func aMemberThatWasNeverSeenCostsNoQuorum() throws {
        let cluster = try started(KvdCluster(size: 1))
        let client = try cluster.client(0)
        for port in 1...3 {
            let added = try client.json(
                "POST", "/v2/members", #"{"peerURLs":["http://127.0.0.1:\#(port)"]}"#)
            #expect(added.status == 201, "\(added.text)")
            #expect(try client.request("PUT", "/v2/keys/a", form: "value=1").status < 300)
        }
        #expect(try members(on: 0, cluster).count == 4)
        try cluster.restart(0)
        #expect(try members(on: 0, cluster).count == 4)
    }

    @Test func aSurvivorSaysWhyItRemovesNoMember() throws {
        let cluster = try started(KvdCluster(size: 3))
        let id = try id(ofName: "m3", in: cluster)
        for dead in [1, 2] { cluster.killNine(dead) }
        try waitUntil("the reason") {
            try cluster.client(0).request("DELETE", "/v2/members/\(id)").status == 409
        }
    }

    @Test func aQuorumIsNotLeftToMembersThatAreDown() throws {
        let cluster = try started(KvdCluster(size: 3))
        let (asked, live, dead) = (0, 1, 2)
        let id = try id(ofName: "m\(live + 1)", in: cluster)
        let deadID = try self.id(ofName: "m\(dead + 1)", in: cluster)
        cluster.killNine(dead)
        try waitUntil("m\(asked + 1) knows of it, and takes writes") {
            let metrics = try cluster.client(asked).request("GET", "/metrics").text
            let isSeen = metrics.split(separator: "\n").contains {
                $0.hasPrefix("kvd_peer_active") && $0.contains(deadID) && $0.hasSuffix(" 1")
            }
            guard !isSeen else { return false }
            let client = try cluster.client(asked)
            return try client.request("PUT", "/v2/keys/a", form: "value=1").status < 300
        }
        // The check is on by default. A member that was active a moment ago counts as active.
        try waitUntil("it is missed") {
            let status = try cluster.client(asked).request("GET", "/v2/status")
            return status.text.contains("unreachable \(deadID)")
        }
        let refused = try cluster.client(asked).json(
            "DELETE", "/v2/members/\(id)", #"{"force":false}"#)
        #expect(refused.status == 409, "\(refused.text)")
        #expect(
            refused.json["message"] as? String
                == "etcdserver: this would leave the quorum to members that cannot be reached: of "
                + "the 2 that would be left, m3 (\(deadID)) cannot. Start or remove those first; a "
                + "body of {\"force\":true} overrides this check")
        let forced = try cluster.client(asked).json(
            "DELETE", "/v2/members/\(id)", #"{"force":true}"#)
        #expect(forced.status == 204, "\(forced.text)")
    }

    // MARK: Parts

    private func started(_ cluster: KvdCluster) throws -> KvdCluster {
        try cluster.started()
        try waitUntilPublished(cluster)
        return cluster
    }

    private func waitUntilPublished(_ cluster: KvdCluster) throws {
        for n in cluster.members.indices {
            try waitUntil("all names known to \(n)") {
                try members(on: n, cluster).allSatisfy { $0["name"] as? String != "" }
            }
        }
    }

    private func members(on n: Int, _ cluster: KvdCluster) throws -> [[String: Any]] {
        try cluster.client(n).request("GET", "/v2/members").json["members"] as? [[String: Any]]
            ?? []
    }

    private func waits(_ id: String, isMember: Bool, in cluster: KvdCluster) throws -> Bool {
        for n in cluster.members.indices {
            try waitUntil("member \(id) on \(n): \(isMember)", within: .seconds(5)) {
                try members(on: n, cluster).contains { $0["id"] as? String == id } == isMember
            }
        }
        return true
    }

    /// The member's answer while it runs.
    private func leader(of cluster: KvdCluster) throws -> Int {
        let asked = try #require(
            cluster.members.indices.first { cluster.members[$0]?.isRunning == true })
        return try waitFor("a leader") { () -> Int? in
            let answer = try cluster.client(asked).request("GET", "/v2/members/leader")
            let n = cluster.setups.firstIndex { $0.name == answer.json["name"] as? String }
            return n.flatMap { cluster.members[$0]?.isRunning == true ? $0 : nil }
        }
    }

    private func id(ofName name: String, in cluster: KvdCluster) throws -> String {
        let asked = try #require(
            cluster.members.indices.first { cluster.members[$0]?.isRunning == true })
        let member = try members(on: asked, cluster).first { $0["name"] as? String == name }
        return try #require(member?["id"] as? String)
    }
}
