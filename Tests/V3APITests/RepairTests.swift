import Cluster
import Foundation
import ProcessSupport
import StateRecovery
import StorageIO
import TestSupport
import Testing
import V3Model

@Suite(.serialized) struct RepairTests {
    /// Returns a cluster whose last member has other keys, at a much higher revision. The
    /// others compare no hashes yet, or it would be repaired at its start.
    private func clusterWithOddMember(_ flags: [String]) throws -> KvdCluster {
        let source = try KeysCluster()
        try source.keys.put("k")
        let timing = ["--heartbeat-interval", "20", "--election-timeout", "200"]
        let cluster = try KvdCluster(size: 3, extra: timing + flags)
        let backup = cluster.folder.path("backup.ksnap")
        try Data(source.cluster.client(0).request("GET", "/v2/admin/backup").body)
            .write(to: URL(fileURLWithPath: backup))
        for n in 0..<3 {
            let bump = n == 2 ? ["--bump-revision", "1000000", "--mark-compacted"] : []
            try cluster.restore(backup, as: n, adding: bump)
            // At a first start the leader's store would count, whichever member leads.
            try cluster.start(n, adding: ["--verify-every", "0"])
        }
        try cluster.members[2]?.waitForLog("history mismatch")
        cluster.killNine(2)
        try forgeHistoryOfLastMember(cluster)
        try cluster.start(2, adding: ["--verify-every", "0"])
        try cluster.waitReady()
        cluster.killNine(2)
        try cluster.start(2, adding: ["--verify-every", "100"])
        try cluster.waitReady()
        return cluster
    }

    /// Gives it the name of the others' history, so that its keys differ as they do after a fault.
    private func forgeHistoryOfLastMember(_ cluster: KvdCluster) throws {
        let files = cluster.setups.map {
            HistoryFile(in: "\($0.dataDirectory)/member", storage: PosixStorage())
        }
        try waitUntil("a name") { try files[0].read()?.history.name != nil }
        var claim = try #require(try files[2].read())
        claim.history.name = try files[0].read()?.history.name
        try files[2].save(claim)
    }

    /// Kills both members, and returns the folder of the leader, which has one more entry. Returns
    /// nil if it had stepped down before.
    private func crashWithLongerLog(_ cluster: KvdCluster) throws -> String? {
        func leads(_ number: Int) throws -> Bool {
            try cluster.client(number).request("GET", "/v2/stats/self").text.contains("StateLeader")
        }
        try KeysClient(cluster, 0).put("kept")
        let leader = try leads(0) ? 0 : 1
        let member = cluster.folder.path("m\(leader + 1).etcd/member")
        let writer = try cluster.client(leader)
        cluster.killNine(1 - leader)
        try writer.send("PUT", "/v2/keys/unacknowledged?value=1")
        try waitUntil("the end of its leadership") { try !leads(leader) }
        cluster.killNine(leader)
        withExtendedLifetime(writer) {}
        let files = try FileManager.default.contentsOfDirectory(atPath: "\(member)/wal")
        let hasEntry = files.contains {
            let bytes = FileManager.default.contents(atPath: "\(member)/wal/\($0)")
            return bytes?.prefix(1 << 16).range(of: Data("unacknowledged".utf8)) != nil
        }
        return hasEntry ? member : nil
    }

    @Test func aDamagedMemberWithTheLongestLogTakesItsStateFromACandidate() throws {
        // The leader of two goes on leading for an election timeout.
        let timing = ["--heartbeat-interval", "50", "--election-timeout", "1000"]
        let cluster = try KvdCluster(size: 2, extra: timing)
        var longest: String?
        for _ in 0..<10 where longest == nil { longest = try crashWithLongerLog(cluster.started()) }
        let member = try #require(longest)
        try Data().write(to: URL(fileURLWithPath: "\(member)/VOID"))

        try cluster.started()
        for n in 0..<2 {
            let kept = try KeysClient(cluster, n).range(RangeRequest(key: Array("kept".utf8)))
            #expect(kept.count == 1)
            // Only the damaged member had this entry, so it has won the election.
            let path = "/v2/keys/unacknowledged?quorum=true"
            #expect(try cluster.client(n).request("GET", path).status == 200)
        }
        try waitUntil("the note's end") {
            !FileManager.default.fileExists(atPath: "\(member)/VOID")
        }
    }

    @Test(arguments: ["0", "2"])
    func aRepairEndsTheWatchesOfBothAPIs(threads: String) throws {
        let cluster = try clusterWithOddMember(["--client-threads", threads])
        let odd = try KeysClient(cluster, 2)
        let (watches, v2) = (try odd.watches(), try cluster.client(2))
        try #require(try watches.create(WatchCreateRequest(key: [1])).header.revision > 1_000_000)
        try v2.send("GET", "/v2/keys/idle?wait=true&stream=true")
        let head = try v2.head()
        for n in 0..<2 {
            cluster.killNine(n)
            try cluster.start(n, adding: ["--verify-every", "100"])
            try cluster.members[n]?.waitReady()
        }
        let good = try KeysClient(cluster, 0)
        try waitUntil("the repair", within: .seconds(30)) {
            // The odd member may lead until then, and a write can get lost with it.
            guard let revision = try? (0..<20).map({ _ in try good.put("k") }).max() else {
                return false
            }
            return (try? odd.range(RangeRequest(key: [1])))?.header.revision == revision
        }
        let end = try watches.next()
        #expect(end.canceled && (1..<1_000_000).contains(end.compactRevision))
        #expect(String(decoding: try v2.body(of: head), as: UTF8.self).contains("401"))

        // The same stream serves the new history.
        try watches.cancel(0)
        #expect(try watches.next().canceled)
        try watches.create(WatchCreateRequest(prefix: "k"))
        let revision = try good.put("k")
        #expect(try watches.events(1).map(\.kv.modRevision) == [revision])
        try watches.requestProgress()
        #expect(try watches.next().header.revision == revision)
    }
}
