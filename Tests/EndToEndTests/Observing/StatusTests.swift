import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// `/v2/status` of real members names problems while they last.
@Suite(.long, .serialized) struct StatusTests {
    /// Returns the problems by name, except those of this machine's disk.
    private func problems(_ n: Int, _ cluster: KvdCluster) throws -> [String: String] {
        let answer = try cluster.client(n).request("GET", "/v2/status")
        #expect(answer.status == 200)
        let list = answer.json["problems"] as? [[String: Any]] ?? []
        let named = list.map { ($0["name"] as? String ?? "", $0["problem"] as? String ?? "") }
        return Dictionary(named.filter { !["slow-disk", "little-space"].contains($0.0) }) { $1 }
    }

    private func knowsAll(_ n: Int, _ cluster: KvdCluster) throws -> Bool {
        let answer = try cluster.client(n).request("GET", "/v2/status/members")
        let members = answer.json["members"] as? [[String: Any]] ?? []
        let names = members.map { ($0["status"] as? [String: Any])?["name"] as? String }
        return Set(names) == ["m1", "m2", "m3"] && members.allSatisfy { $0["seconds"] is Int }
    }

    @Test func aMemberThatIsDownIsMissed() throws {
        let cluster = try KvdCluster(size: 3).started()
        for n in 0..<3 {
            try waitUntil("member \(n) is well") { try problems(n, cluster).isEmpty }
        }
        for n in 0..<3 {
            try waitUntil("member \(n) has the status of all") { try knowsAll(n, cluster) }
        }
        let members = try cluster.client(0).request("GET", "/v2/members").json["members"]
        let third = (members as? [[String: Any]])?.first { $0["name"] as? String == "m3" }
        let id = try #require(third?["id"] as? String)
        cluster.killNine(2)
        for n in 0..<2 {
            try waitUntil("member \(n) misses it") {
                try problems(n, cluster)["unreachable \(id)"]
                    == "there is no connection to member m3"
            }
        }
        try cluster.startAndWait(2)
        for n in 0..<3 {
            try waitUntil("member \(n) is well again") { try problems(n, cluster).isEmpty }
        }
        // A single member of three has no leader.
        cluster.killNine(0)
        cluster.killNine(1)
        try waitUntil("no leader") {
            try problems(2, cluster)["no-leader"]?.contains("writes and quorum reads wait") ?? false
        }
    }
}
