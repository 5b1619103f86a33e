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

    private func start(size: Int) throws -> KvdCluster {
        let cluster = try KvdCluster(size: size, extra: ["--snapshot-count=20"])
        // With several heaps, a load looks for a thread on the main one.
        let environment = [
            "LD_PRELOAD": shim.preload, "SHIM_NO_THREADS": shim.folder.path("full"),
            "MALLOC_ARENA_MAX": "32",
        ]
        for n in 0..<size { try cluster.start(n, environment: environment) }
        return cluster
    }

    private func reachLimit() throws {
        try Data().write(to: URL(filePath: shim.folder.path("full")))
    }

    private func put(_ key: String, _ value: String, in cluster: KvdCluster) throws {
        try waitUntil("a write of \(key)", within: .seconds(60)) {
            try cluster.client(0).request("PUT", "/v2/keys/\(key)", form: "value=\(value)").status
                < 300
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

    /// The store is large enough for the threads that map pages, read ahead and decode.
    @Test func growthAndASnapshotTransferNeedNoNewThread() throws {
        let cluster = try start(size: 3)
        try cluster.waitReady()
        try reachLimit()
        let lagging = try #require(cluster.members[2])
        lagging.kill(SIGSTOP)
        for n in 0..<50 { try put("k\(n % 10)", value, in: cluster) }
        let saves = {
            cluster.members[0...1].map { $0?.log.ranges(of: "compacted raft").count ?? 0 }
        }
        let before = saves()
        try waitUntil("snapshots after those writes", within: .seconds(120)) {
            try put("k0", value, in: cluster)
            return zip(saves(), before).allSatisfy { $0 >= $1 + 2 }
        }
        lagging.kill(SIGCONT)
        try lagging.waitForLog("the state is now that of the leader's", within: .seconds(120))
        try cluster.waitReady()
        let stored = try cluster.client(2).request("GET", "/v2/keys/k9").node["value"] as? String
        #expect(stored?.utf8.count == value.utf8.count)
    }
}
