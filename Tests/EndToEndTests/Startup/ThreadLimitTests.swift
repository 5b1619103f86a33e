import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// A thread limit can refuse a start, but does not end a member that serves.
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
