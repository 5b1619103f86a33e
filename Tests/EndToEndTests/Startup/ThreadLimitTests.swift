import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// A thread limit can refuse a start, but neither ends nor stalls a member that serves.
@Suite(.long, .serialized, .timeLimit(.minutes(5 * Patience.factor))) struct ThreadLimitTests {
    private let shim: Shim
    private let value = String(repeating: "v", count: 900_000)

    init() throws { shim = try Shim("threads") }

    /// With several heaps, a load looks for a thread on the main one. With client threads, a
    /// growing store gets a thread that maps its pages.
    private var environment: [String: String] {
        [
            "LD_PRELOAD": shim.preload, "SHIM_NO_THREADS": limitFile.path, "MALLOC_ARENA_MAX": "32",
            "ETCD_CLIENT_THREADS": "2",
        ]
    }

    private var limitFile: URL { URL(filePath: shim.folder.path("full")) }

    private func start(size: Int) throws -> KvdCluster {
        let cluster = try KvdCluster(size: size, extra: ["--snapshot-count=20"])
        for n in 0..<size { try cluster.start(n, environment: environment) }
        return cluster
    }

    private func reachLimit() throws { try Data().write(to: limitFile) }

    /// The others are paused, so that the last member reaches its limit before it gets anything.
    private func restartLastMember(of cluster: KvdCluster) throws {
        for member in cluster.members[0...1] { member?.kill(SIGSTOP) }
        defer { for member in cluster.members[0...1] { member?.kill(SIGCONT) } }
        try FileManager.default.removeItem(at: limitFile)
        try cluster.start(2, environment: environment)
        try waitUntil("the client port") {
            (try? cluster.client(2).request("GET", "/version")) != nil
        }
        // The log's thread starts this one, and no write has shown yet that it runs.
        let tasks = "/proc/\(try #require(cluster.members[2]).processID)/task"
        try waitUntil("the thread for segments") {
            Invocation(["sh", "-c", "grep -qs kvd-wal-segment \(tasks)/*/comm"]).succeeds()
        }
        try reachLimit()
    }

    private func put(_ key: String, in cluster: KvdCluster) throws {
        try waitUntil("a write of \(key)", within: .seconds(60)) {
            let answer = try cluster.client(0)
                .request("PUT", "/v2/keys/\(key)", form: "value=\(value)")
            return answer.status < 500
        }
    }

    private func put(json: String, at path: String, _ client: HTTPConnection) throws -> Int {
        let head = "PUT \(path) HTTP/1.1\r\nHost: h\r\nContent-Type: application/json\r\n"
        try client.send(Array("\(head)Content-Length: \(json.utf8.count)\r\n\r\n\(json)".utf8))
        return try client.response(to: "PUT").status
    }

    @Test func aStartNamesTheLimit() throws {
        try reachLimit()
        let cluster = try start(size: 1)
        #expect(cluster.members[0]?.wait() == 1)
        #expect(cluster.members[0]?.log.contains("TasksMax=") == true)
    }

    @Test func aBackupNeedsNoNewThread() throws {
        let cluster = try start(size: 1)
        try cluster.waitReady()
        try reachLimit()
        #expect(try cluster.client(0).request("GET", "/v2/admin/backup").status == 200)
    }

    @Test func passwordsAndTheLargestKeysNeedNoNewThread() throws {
        let cluster = try start(size: 1)
        try cluster.waitReady()
        try reachLimit()
        let (client, user) = (try cluster.client(0), #"{"user":"root","password":"r"}"#)
        try #require(try put(json: user, at: "/v2/auth/users/root", client) == 201)
        try put("large", in: cluster)
        try waitUntil("the largest key") {
            try client.request("GET", "/v2/admin/top").text.contains(#""name":"/large""#)
        }
    }

    @Test func aNameLookupNeedsNoNewThread() throws {
        let cluster = try start(size: 2)
        try cluster.waitReady()
        try reachLimit()
        let client = try cluster.client(0)
        let members = try client.request("GET", "/v2/members").text
        let id = try #require(members.firstMatch(of: /"id":"(\w+)","name":"m2"/)).1
        let urls = #"{"peerURLs":["http://localhost:\#(cluster.peerPorts[1])"]}"#
        try #require(try put(json: urls, at: "/v2/members/\(id)", client) == 204)
        // The restart makes the first member look up the name.
        cluster.killNine(1)
        try cluster.start(1)
        try put("k", in: cluster)
        #expect(try client.request("GET", "/v2/keys/k").status == 200)
    }

    /// The store is large enough for the threads that map pages and read ahead.
    @Test func growthAndASnapshotTransferNeedNoNewThread() throws {
        let cluster = try start(size: 3)
        try cluster.waitReady()
        try reachLimit()
        cluster.killNine(2)
        for n in 0..<10 { try put("k\(n)", in: cluster) }
        // Refused writes make the log larger than a snapshot, which includes the event history.
        let refused = "none?prevExist=true"
        for _ in 0..<50 { try put(refused, in: cluster) }
        let saves = {
            cluster.members[0...1].map { $0?.log.ranges(of: "saved snapshot").count ?? 0 }
        }
        let before = saves()
        try waitUntil("snapshots after those writes", within: .seconds(120)) {
            try put(refused, in: cluster)
            return zip(saves(), before).allSatisfy { $0 >= $1 + 2 }
        }
        try restartLastMember(of: cluster)
        let lagging = try #require(cluster.members[2])
        try lagging.waitForLog("the state is now that of the leader's", within: .seconds(120))
        try cluster.waitReady()
        let stored = try cluster.client(2).request("GET", "/v2/keys/k9").node["value"] as? String
        #expect(stored?.utf8.count == value.utf8.count)
    }
}
