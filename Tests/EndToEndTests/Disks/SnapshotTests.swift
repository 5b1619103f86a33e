import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Snapshots, and the restarts and compaction that depend on them, on real processes.
@Suite(.serialized) struct SnapshotTests {
    private static let extra = [
        "--heartbeat-interval", "20", "--election-timeout", "200", "--snapshot-count", "100",
        "--verify-every", "50", "--max-snapshots", "2",
    ]

    private func put(_ cluster: KvdCluster, on member: Int, _ range: Range<Int>) throws {
        let client = try cluster.client(member)
        for number in range {
            let answer = try client.request(
                "PUT", "/v2/keys/dir\(number % 7)/key\(number)", form: "value=value\(number)")
            try #require(answer.status == 201 || answer.status == 200, "\(answer.text)")
        }
    }

    private func check(_ cluster: KvdCluster, on member: Int, _ range: Range<Int>) throws {
        let client = try cluster.client(member)
        for number in range {
            let answer = try client.request("GET", "/v2/keys/dir\(number % 7)/key\(number)")
            #expect(answer.node["value"] as? String == "value\(number)", "on \(member + 1)")
        }
    }

    private func snapshots(_ cluster: KvdCluster, of member: Int) -> [String] {
        let path = cluster.folder.path("m\(member + 1).etcd/member/snap")
        let names = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        return names.filter { $0.hasSuffix(".ksnap") }.sorted()
    }

    private func raftIndex(_ cluster: KvdCluster, _ member: Int) throws -> UInt64 {
        let answer = try cluster.client(member).request("GET", "/v2/keys/")
        return UInt64(answer["x-raft-index"] ?? "") ?? 0
    }

    /// Waits until `member` has applied as much as `other`.
    private func waitLevel(_ cluster: KvdCluster, _ member: Int, with other: Int) throws {
        try waitUntil("m\(member + 1) level with m\(other + 1)", within: .seconds(60)) {
            try raftIndex(cluster, member) >= raftIndex(cluster, other)
        }
    }

    @Test func aMemberStartsFromItsSnapshot() throws {
        let cluster = try KvdCluster(size: 1, extra: Self.extra)
        try cluster.startAndWait(0)
        try put(cluster, on: 0, 0..<650)
        try waitUntil("two snapshots are kept", within: .seconds(30)) {
            snapshots(cluster, of: 0).count == 2
        }
        try cluster.restart(0)
        try check(cluster, on: 0, 0..<650)
        #expect(cluster.members[0]?.log.contains("loaded snapshot") == true)
        // The newest snapshot is damaged. It is set aside, and an older one is used.
        cluster.killNine(0)
        let newest = try #require(snapshots(cluster, of: 0).last)
        try damage(cluster, "m1.etcd/member/snap/\(newest)")
        try cluster.startAndWait(0)
        try check(cluster, on: 0, 0..<650)
        #expect(cluster.members[0]?.log.contains("set aside as \(newest).broken") == true)
    }

    /// Snapshots are saved while watchers wait.
    @Test func aMemberWithAWaitingWatcherReleasesItsLog() throws {
        // Without a history, as large values would fill the snapshots.
        let extra = Self.extra + ["--max-wals", "1", "--history-events", "10"]
        let cluster = try KvdCluster(size: 1, extra: extra)
        try cluster.startAndWait(0)
        let (watcher, stream) = (try cluster.client(0), try cluster.client(0))
        try watcher.send("GET", "/v2/keys/never?wait=true")
        try stream.send("GET", "/v2/keys/never?wait=true&stream=true&recursive=true")
        #expect(try stream.head().status == 200)
        try waitUntil("both wait") { try metric("etcd_store_watchers", cluster) == 2 }
        try put(cluster, on: 0, 0..<450)
        try waitUntil("two snapshots are kept", within: .seconds(30)) {
            snapshots(cluster, of: 0).count == 2
        }
        // Writes more than two segments of 64 MB. The first is released when all snapshots are
        // newer.
        let client = try cluster.client(0)
        let value = "value=" + String(repeating: "v", count: 500_000)
        func writeLarge(count: Int) throws {
            for _ in 0..<count {
                let answer = try client.request("PUT", "/v2/keys/large", form: value)
                try #require(answer.status == 200 || answer.status == 201, "\(answer.text)")
            }
        }
        try writeLarge(count: 300)
        // An early snapshot may still be under way. Each round makes a further one due.
        for _ in 0..<3 {
            let newest = snapshots(cluster, of: 0).last
            try writeLarge(count: 16)
            try put(cluster, on: 0, 0..<200)
            try waitUntil("a further snapshot") { snapshots(cluster, of: 0).last != newest }
        }
        try waitUntil("a segment is released") {
            try metric("kvd_wal_segments_recycled_total", cluster)
                + metric("kvd_wal_segments_removed_total", cluster) > 0
        }
        #expect(try metric("kvd_snapshot_failures_total", cluster) == 0)
        #expect(try metric("kvd_snapshot_failed_read_backs_total", cluster) == 0)
        #expect(try metric("etcd_store_watchers", cluster) == 2)
        withExtendedLifetime(watcher) {}
    }

    private func metric(_ name: String, _ cluster: KvdCluster) throws -> Double {
        let page = try cluster.client(0).request("GET", "/metrics").text
        let line = page.split(separator: "\n").first { $0.hasPrefix("\(name) ") }
        return try #require(line?.split(separator: " ").last.flatMap { Double($0) }, "\(name)")
    }

    private func damage(_ cluster: KvdCluster, _ path: String) throws {
        let path = cluster.folder.path(path)
        let file = try #require(FileHandle(forUpdatingAtPath: path))
        let size = try file.seekToEnd()
        try file.seek(toOffset: size / 2)
        let byte = try #require(try file.read(upToCount: 1)?.first)
        try file.seek(toOffset: size / 2)
        try file.write(contentsOf: Data([byte ^ 0x10]))
        try file.close()
    }

    /// Damage in a snapshot of a running member is found and repaired.
    @Test func aDamagedSnapshotIsReplaced() throws {
        let cluster = try KvdCluster(size: 1, extra: Self.extra + ["--scrub-interval", "1"])
        try cluster.startAndWait(0)
        try put(cluster, on: 0, 0..<150)
        try waitUntil("a snapshot") { !snapshots(cluster, of: 0).isEmpty }
        let newest = try #require(snapshots(cluster, of: 0).last)
        try damage(cluster, "m1.etcd/member/snap/\(newest)")
        try waitUntil("another one in its place", within: .seconds(60)) {
            let log = cluster.members[0]?.log ?? ""
            return log.contains("set aside as \(newest).broken")
                && snapshots(cluster, of: 0).contains { $0 >= newest }
        }
        try cluster.restart(0)
        try check(cluster, on: 0, 0..<150)
        #expect(cluster.members[0]?.log.contains("set aside") == false)
    }

    @Test func aLaggingMemberGetsASnapshot() throws {
        let cluster = try KvdCluster(size: 3, extra: Self.extra).started()
        try put(cluster, on: 0, 0..<20)
        cluster.killNine(2)
        // Refused writes make the log larger than its part in memory, and than a snapshot.
        let form = "prevExist=true&value=" + String(repeating: "v", count: 200_000)
        for _ in 0..<100 {
            let answer = try cluster.client(0).request("PUT", "/v2/keys/none", form: form)
            try #require(answer.status == 404)
        }
        let end = try raftIndex(cluster, 0)
        try waitUntil("snapshots after those writes", within: .seconds(60)) {
            try put(cluster, on: 0, 20..<60)
            return [0, 1].allSatisfy { savedIndex(cluster, $0) >= end }
        }
        try cluster.start(2)
        try cluster.members[2]?.waitReady()
        try waitLevel(cluster, 2, with: 0)
        try check(cluster, on: 2, 0..<60)
        #expect(cluster.members[2]?.log.contains("the state is now that of the leader's") == true)
        // A received snapshot is used at the next start, too.
        cluster.killNine(2)
        try cluster.start(2)
        try cluster.members[2]?.waitReady()
        try check(cluster, on: 2, 0..<60)
        for member in 0..<3 {
            #expect(cluster.members[member]?.log.contains("stores differ") == false)
        }
    }

    /// The index of the member's newest snapshot, from its name.
    private func savedIndex(_ cluster: KvdCluster, _ member: Int) -> UInt64 {
        snapshots(cluster, of: member).last.flatMap {
            UInt64($0.dropFirst(17).prefix(16), radix: 16)
        } ?? 0
    }

    /// A follower with a damaged log does not start. With --rejoin it gets the lost entries.
    @Test func aMemberWithADamagedLogRejoins() throws {
        let cluster = try KvdCluster(
            size: 3,
            extra: MemberSetup.fastTiming
        ).started()
        try put(cluster, on: 0, 0..<300)
        try waitLevel(cluster, 2, with: 0)
        cluster.members[2]?.stop(SIGTERM)
        try cluster.damageLog(of: 2)
        try cluster.start(2)
        #expect(cluster.members[2]?.wait() == 1)
        let log = cluster.members[2]?.log ?? ""
        #expect(log.contains("the log is damaged") && log.contains("--rejoin"), "\(log)")

        try cluster.start(2, adding: ["--rejoin"])
        try cluster.members[2]?.waitReady()
        try waitLevel(cluster, 2, with: 0)
        try check(cluster, on: 2, 0..<300)
        try waitUntil("it votes again", within: .seconds(30)) {
            cluster.members[2]?.log.contains("and votes") == true
        }
        // The member counts again: with another one down, two are a quorum.
        cluster.killNine(1)
        // The stopped member may have been the leader.
        try cluster.members[2]?.waitReady()
        try put(cluster, on: 2, 300..<320)
        try waitLevel(cluster, 0, with: 2)
        try check(cluster, on: 0, 300..<320)
        // The next start needs no flag.
        cluster.killNine(2)
        try cluster.start(2)
        try cluster.members[2]?.waitReady()
        try check(cluster, on: 2, 0..<320)
    }

    @Test func aMemberWithoutItsLogIsNoNewOne() throws {
        let cluster = try KvdCluster(size: 1, extra: Self.extra)
        try cluster.startAndWait(0)
        try put(cluster, on: 0, 0..<10)
        cluster.killNine(0)
        try FileManager.default.removeItem(atPath: cluster.folder.path("m1.etcd/member/wal"))
        try cluster.start(0)
        #expect(cluster.members[0]?.wait() == 1)
        let log = cluster.members[0]?.log ?? ""
        #expect(log.contains("holds no log") && log.contains("used this data dir"), "\(log)")
    }

    /// One of three members continues alone, with all committed writes.
    @Test func aNewClusterIsForced() throws {
        let cluster = try KvdCluster(size: 3, extra: Self.extra).started()
        try put(cluster, on: 1, 0..<250)
        try waitLevel(cluster, 0, with: 1)
        for member in 0..<3 { cluster.killNine(member) }
        try cluster.start(0, adding: ["--force-new-cluster"])
        try cluster.members[0]?.waitReady()
        try check(cluster, on: 0, 0..<250)
        let members = try cluster.client(0).request("GET", "/v2/members").json
        #expect((members["members"] as? [Any])?.count == 1)
        try put(cluster, on: 0, 250..<400)
        cluster.killNine(0)
        try cluster.start(0)
        try cluster.members[0]?.waitReady()
        try check(cluster, on: 0, 0..<400)
    }
}

extension KvdCluster {
    /// Overwrites bytes within the first 300 writes of a member that is stopped.
    func damageLog(of member: Int) throws {
        let segment = "m\(member + 1).etcd/member/wal/0000000000000000-0000000000000000.wal"
        let file = try #require(FileHandle(forUpdatingAtPath: folder.path(segment)))
        try file.seek(toOffset: 9000)
        try file.write(contentsOf: Data(repeating: 0xa5, count: 100))
        try file.close()
    }
}
