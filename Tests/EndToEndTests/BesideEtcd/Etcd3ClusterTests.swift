import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Clusters that Debian's etcd 3.4 has formed, and whose members are then started as kvds.
@Suite(.serialized, .enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
struct Etcd3ClusterTests {
    private let folder: TemporaryDirectory
    private let setups: [MemberSetup]

    init() throws {
        let folder = try TemporaryDirectory()
        (self.folder, setups) = (folder, try ["m0", "m1"].map { try MemberSetup($0, in: folder) })
    }

    /// Member 0 founds the cluster, and member 1 joins it.
    private func start(_ n: Int, asEtcd: Bool) throws -> KvdProcess {
        try setups[n].start(
            n == 0 ? .alone : .existing(setups), adding: MemberSetup.slowTiming + ["--enable-v2"],
            executable: asEtcd ? #require(ExternalPrograms.etcd) : ProcessSupport.executable("kvd"))
    }

    private func post(_ path: String, _ json: String) throws -> HTTPResponse {
        try HTTPConnection(port: setups[0].clientPort).json("POST", path, json)
    }

    private func get(_ path: String, on n: Int) throws -> HTTPResponse {
        try HTTPConnection(port: setups[n].clientPort).request("GET", path)
    }

    /// Repeats a request that an election made fail.
    private func successful(_ request: () throws -> HTTPResponse) throws -> HTTPResponse {
        var response = try request()
        try waitUntil("a response without a server error; the last is \(response.text)") {
            if response.status >= 500 { response = try request() }
            return response.status < 500
        }
        try #require(response.status < 300, "\(response.text)")
        return response
    }

    private func killNine(_ members: KvdProcess...) {
        for member in members { member.kill(SIGKILL) }
        for member in members { member.wait() }
    }

    @Test(arguments: [true, false]) func aLearnerServes(isPromoted: Bool) throws {
        var first = try start(0, asEtcd: true)
        try first.waitReady()
        let added = try post(
            "/v3/cluster/member/add", #"{"peerURLs":["\#(setups[1].peerURL)"],"isLearner":true}"#)
        let id = try #require((added.json["member"] as? [String: Any])?["ID"] as? String)
        let promote = { try post("/v3/cluster/member/promote", #"{"ID":"\#(id)"}"#).status }
        try #require(try promote() != 200, "a learner without the log is not promoted")
        var second = try start(1, asEtcd: true)
        try second.waitReady()
        if isPromoted { try waitUntil("the promotion") { try promote() == 200 } }
        let put = try successful {
            try HTTPConnection(port: setups[1].clientPort).request(
                "PUT", "/v2/keys/k", form: "value=1")
        }
        killNine(first, second)

        (first, second) = (try start(0, asEtcd: false), try start(1, asEtcd: false))
        for member in [first, second] { try member.waitReady() }
        for n in 0..<2 {
            let node = try successful { try get("/v2/keys/k?quorum=true", on: n) }.node
            #expect(node["modifiedIndex"] as? Int == put.node["modifiedIndex"] as? Int)
            #expect(try get("/v2/members", on: n).text.contains(setups[1].peerURL))
        }
        #expect(
            try get("/v2/status", on: 0).text.contains("waits for its promotion") == !isPromoted)
        guard !isPromoted else { return }
        // The quorum does not count the learner.
        killNine(second)
        try first.waitReady()
    }

    @Test func aNewMemberJoins() throws {
        var first = try start(0, asEtcd: true)
        try first.waitReady()
        // Listing alarms leaves a v3 entry, but no data. So the new member gets etcd's entries.
        _ = try successful { try post("/v3/maintenance/alarm", "{}") }
        try waitUntil("its version") { try get("/version", on: 0).text.contains(#"cluster":"3."#) }
        killNine(first)
        first = try start(0, asEtcd: false)
        try first.waitReady()
        try waitUntil("kvd's version of the peer protocol") {
            try HTTPConnection(port: setups[0].peerPort).request("GET", "/version").text
                .contains(#"cluster":"2."#)
        }
        try #require(
            try post("/v2/members", #"{"peerURLs":["\#(setups[1].peerURL)"]}"#).status == 201)
        for _ in 0..<2 {
            let second = try start(1, asEtcd: false)
            try second.waitReady()
            killNine(second)
        }
    }
}
