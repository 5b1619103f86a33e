import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Members with equal ids and addresses, whose data dirs are of different histories.
@Suite(.serialized) struct ClusterHistoryTests {
    private let cluster: KvdCluster
    private var backup: String { cluster.folder.path("backup.ksnap") }

    /// The backup has the key `early`. The cluster also has `abandoned`.
    init() throws {
        cluster = try KvdCluster(size: 3).started()
        try put("early")
        _ = try cluster.historyName(of: 0)
        try saveBackup()
        try put("abandoned")
    }

    private func saveBackup() throws {
        try Data(cluster.client(0).request("GET", "/v2/admin/backup").body)
            .write(to: URL(filePath: backup))
    }

    private func put(_ key: String) throws {
        try waitUntil("a write") {
            try cluster.client(0).request("PUT", "/v2/keys/\(key)", form: "value=1").status < 300
        }
    }

    private func keys(of n: Int) throws -> [String] {
        try cluster.members[n]?.waitReady()
        let nodes = try cluster.client(n).request("GET", "/v2/keys/").node["nodes"]
        return (nodes as? [[String: Any]] ?? []).compactMap { $0["key"] as? String }.sorted()
    }

    private func killAll() { for n in 0..<3 { cluster.killNine(n) } }

    private func wipe(_ n: Int) throws {
        try FileManager.default.removeItem(atPath: cluster.setups[n].dataDirectory)
    }

    private func restore(_ n: Int) throws {
        try wipe(n)
        try cluster.restore(backup, as: n)
    }

    private func restoreAlone(_ n: Int) throws {
        try wipe(n)
        let list = MemberSetup.list([cluster.setups[n]])
        try cluster.restore(backup, as: n, adding: ["--initial-cluster", list])
    }

    private func fence(of n: Int) -> String { "\(cluster.setups[n].dataDirectory)/member/FENCED" }

    private func requireNote(of n: Int, toContain word: String) throws {
        let note = "\(cluster.setups[n].dataDirectory)/member/history"
        try waitUntil("a note with \(word)") {
            try String(contentsOfFile: note, encoding: .utf8).contains(word)
        }
    }

    private func requireWrite(on n: Int, toYield text: String) throws {
        try waitUntil("a response with \(text)") {
            let response = try? cluster.client(n).request("PUT", "/v2/keys/probe", form: "value=1")
            return response?.text.contains(text) == true
        }
    }

    /// The first two members take a write and have these keys, and the third says why it has none.
    private func expectThirdIsKeptOut(_ cause: String, keys wanted: [String]) throws {
        try cluster.members[0]?.waitReady()
        try put("new")
        try cluster.members[2]?.waitForLog(cause)
        try waitUntil("reads of the third member are refused") {
            try cluster.client(2).request("GET", "/v2/keys/").text.contains("different history")
        }
        try waitUntil("the problem in the status") {
            try cluster.client(0).request("GET", "/v2/status").text.contains("history mismatch")
        }
        for n in 0..<2 { #expect(try keys(of: n) == wanted) }
    }

    @Test func anOldMemberDoesNotUndoARestore() throws {
        let parent = try cluster.historyName(of: 2)
        killAll()
        for n in 0..<2 { try restore(n) }
        // The old member has the longest log, so it would win an election of these two.
        for n in [2, 0] { try cluster.start(n) }
        try cluster.members[0]?.waitForLog("history mismatch")
        try cluster.start(1)
        try expectThirdIsKeptOut("restored from \(parent)", keys: ["/early", "/new"])

        cluster.killNine(2)
        try restore(2)
        try cluster.start(2)
        #expect(try keys(of: 2) == ["/early", "/new"])
        let names = Set(try (0..<3).map(cluster.historyName))
        #expect(names.count == 1 && !names.contains(parent))
    }

    /// - Parameter keepsNotes: only `snap` and `wal` are replaced, as in a mounted dir. The mark is
    ///   left out, because a member that is stopped early has not written it.
    @Test(.long, arguments: [false, true])
    func aSecondRestoreOfOnePointIsAnotherHistory(keepsNotes: Bool) throws {
        killAll()
        for n in 0..<3 { try restore(n) }
        try cluster.started()
        try put("abandoned")
        for n in 0..<3 { cluster.members[n]?.stop(SIGTERM) }
        for n in 0..<2 {
            let notes = try (keepsNotes ? ["history", "vote"] : []).map {
                let file = URL(filePath: "\(cluster.setups[n].dataDirectory)/member/\($0)")
                return (file, try Data(contentsOf: file))
            }
            try restore(n)
            for (file, bytes) in notes { try bytes.write(to: file) }
        }
        for n in [2, 0] { try cluster.start(n) }
        try cluster.members[0]?.waitForLog("history mismatch")
        try cluster.start(1)
        try expectThirdIsKeptOut("two restores of that point", keys: ["/early", "/new"])
    }

    @Test(.long) func aMemberThatMissedTheFirstRestoreWaitsForTheSecond() throws {
        killAll()
        for n in 1..<3 { try restore(n) }
        for n in 1..<3 { try cluster.start(n) }
        _ = try keys(of: 2)
        _ = try cluster.historyName(of: 2)
        killAll()
        for n in 0..<2 { try restore(n) }
        try cluster.start(2)
        // Its wait is counted in election timeouts.
        try cluster.start(0, adding: ["--election-timeout", "20000"])
        try cluster.members[0]?.waitForLog("gets no vote")
        try cluster.start(1)
        try expectThirdIsKeptOut("two restores of that point", keys: ["/early", "/new"])
    }

    @Test(.long) func aLaterDirDoesNotReplaceTheWritesAfterEarlierCopies() throws {
        let (files, dirs) = (FileManager.default, cluster.setups.map(\.dataDirectory))
        killAll()
        for dir in dirs[..<2] { try files.copyItem(atPath: dir, toPath: "\(dir).copy") }
        try cluster.started()
        try put("later")
        #expect(try keys(of: 2).contains("/later"))
        killAll()
        for n in 0..<2 {
            try wipe(n)
            try files.moveItem(atPath: "\(dirs[n]).copy", toPath: dirs[n])
            try cluster.start(n)
        }
        try cluster.waitReady()
        try cluster.start(2)
        try expectThirdIsKeptOut("earlier copies", keys: ["/abandoned", "/early", "/new"])
    }

    @Test(.long) func aMemberFromAnotherBackupIsKeptOut() throws {
        cluster.killNine(2)
        try restore(2)
        try saveBackup()
        killAll()
        for n in 0..<2 { try restore(n) }
        try cluster.startAll()
        try expectThirdIsKeptOut("different points", keys: ["/abandoned", "/early", "/new"])

        cluster.killNine(2)
        try wipe(2)
        try cluster.start(2, .existing(cluster.setups))
        #expect(try keys(of: 2) == ["/abandoned", "/early", "/new"])
    }

    @Test(.long) func aClusterThatBeginsAgainLeavesTheLastOldDirWhole() throws {
        #expect(try keys(of: 2) == ["/abandoned", "/early"])
        killAll()
        for n in 0..<2 { try wipe(n) }
        for n in 0..<2 { try cluster.start(n) }
        try cluster.waitReady()
        try cluster.start(2)
        try expectThirdIsKeptOut("started twice", keys: ["/new"])
        killAll()
        try cluster.start(2, adding: ["--force-new-cluster"])
        #expect(try keys(of: 2) == ["/abandoned", "/early"])
    }

    @Test(.long) func aForcedClusterIsAChildAndStopsTheOldMembers() throws {
        let parent = try cluster.historyName(of: 0)
        cluster.killNine(1)
        try put("last")
        killAll()
        try cluster.startAndWait(0, adding: ["--force-new-cluster"])
        let name = try cluster.historyName(of: 0)
        #expect(try name != parent && cluster.history(of: 0)["parent"] as? String == parent)
        try cluster.restart(0)
        #expect(try cluster.historyName(of: 0) == name)
        try cluster.restart(0, adding: ["--force-new-cluster"])
        try cluster.start(1)
        try cluster.members[1]?.waitForLog("removed from the cluster")

        // The removal outlasts a restart while the forced cluster is down, but not a forced start.
        killAll()
        try cluster.start(1)
        try requireWrite(on: 1, toYield: "is fenced")
        try cluster.restart(1, adding: ["--force-new-cluster"])
        try cluster.restart(1)

        // Restored members have the removed ids, but are of no ancestor.
        killAll()
        for n in 1..<3 { try restore(n) }
        try cluster.startAll()
        for n in 1..<3 { try cluster.members[n]?.waitForLog("history mismatch") }
        #expect(try keys(of: 1) == ["/early"])
    }

    @Test(.long) func aForcedClusterCostsTheOthersNoLaterWrite() throws {
        cluster.killNine(2)
        try put("later")
        _ = try keys(of: 1)
        for n in 0..<2 { cluster.members[n]?.stop(SIGTERM) }
        killAll()
        try cluster.startAndWait(2, adding: ["--force-new-cluster"])
        try cluster.start(0)
        try waitUntil("the saved fence") { FileManager.default.fileExists(atPath: fence(of: 0)) }
        cluster.killNine(0)
        try cluster.start(0)
        try cluster.members[0]?.waitForLog("history mismatch")
        try requireWrite(on: 0, toYield: "is fenced")
        #expect(cluster.members[0]?.log.contains("must be removed") == false)

        killAll()
        try FileManager.default.removeItem(atPath: fence(of: 0))
        for n in 0..<2 { try cluster.start(n, adding: ["--election-timeout", "5000"]) }
        try cluster.waitReady()
        try cluster.start(2)
        for n in 0..<2 { try cluster.members[n]?.waitForLog("history mismatch") }
        for n in 0..<2 { #expect(try keys(of: n).contains("/later")) }
        try requireWrite(on: 2, toYield: "another cluster with a quorum")

        // The majority has outlived the forced member, so it survives without a leader.
        for n in 0..<2 { try requireNote(of: n, toContain: "outlived") }
        for n in 0..<2 { cluster.killNine(n) }
        for n in 0..<2 {
            try cluster.start(n)
            try cluster.members[n]?.waitForLog("history mismatch")
        }
        try put("last")
    }

    @Test func aMemberThatIsRestoredAloneRefusesWritesWhileItsSourceHasAQuorum() throws {
        cluster.killNine(2)
        try restoreAlone(2)
        // A restore into a mounted dir leaves the files of the earlier member.
        try Data().write(to: URL(filePath: fence(of: 2)))
        try cluster.start(2, .alone)
        try requireWrite(on: 2, toYield: "another cluster with a quorum")
        #expect(try cluster.client(2).request("GET", "/v2/keys/early").status == 200)
        #expect(try cluster.client(2).request("GET", "/v2/status").text.contains("refuses writes"))
        try put("later")

        cluster.killNine(1)
        try requireWrite(on: 2, toYield: #""action":"set""#)
    }

    /// A member with these flags waits ten seconds for the old members' call.
    private let patient = ["--heartbeat-interval", "2000", "--election-timeout", "20000"]

    @Test(.long) func theFirstWriteBesideTheSourceIsRefusedAlsoAfterARestart() throws {
        cluster.killNine(2)
        try put("later")
        try restoreAlone(2)
        for _ in 0..<2 {
            try cluster.start(2, .alone, adding: patient)
            try requireWrite(on: 2, toYield: "another cluster with a quorum")
            #expect(try cluster.client(2).request("GET", "/v2/keys/probe").status == 404)
            try requireNote(of: 2, toContain: "contested")
            try requireNote(of: 2, toContain: "settled")
            cluster.killNine(2)
        }
    }

    @Test(.long) func aForcedMemberWaitsForTheOldCluster() throws {
        killAll()
        try cluster.start(2, adding: patient + ["--force-new-cluster"])
        try requireNote(of: 2, toContain: "contested")
    }

    /// The operator needs a login to add the old members again.
    @Test(.long) func aMemberThatRefusesWritesBesideItsSourceTakesLogins() throws {
        func call(_ path: String, _ body: String = "{}") throws -> String {
            try cluster.client(2).request("POST", "/v3/auth/\(path)", form: body).text
        }
        let root = #"{"name":"root","password":"secret"}"#
        killAll()
        try restoreAlone(2)
        try cluster.startAndWait(2)
        _ = try call("user/add", root)
        _ = try call("user/grant", #"{"user":"root","role":"root"}"#)
        _ = try call("enable")
        for n in 0..<2 { try cluster.start(n) }
        try cluster.members[2]?.waitForLog("this member refuses writes")
        #expect(try call("authenticate", root).contains(#""token":"#))
    }

    @Test(.long) func aDamagedNoteCostsNoMember() throws {
        let name = try cluster.historyName(of: 2)
        cluster.members[2]?.stop(SIGTERM)
        try Data("1 fresh".utf8)
            .write(to: URL(filePath: "\(cluster.setups[2].dataDirectory)/member/history"))
        try cluster.startAndWait(2)
        #expect(try cluster.historyName(of: 2) == name)
    }

    @Test(.long) func aFencedLogNeedsItsDataDir() throws {
        let (files, fast) = (FileManager.default, cluster.folder.path("fast"))
        let (flags, binding) = (["--wal-dir", fast], "\(fast)/.needs-member")
        cluster.killNine(2)
        try put("later")
        _ = try keys(of: 1)
        for n in 0..<2 { cluster.members[n]?.stop(SIGTERM) }
        killAll()
        try files.moveItem(atPath: "\(cluster.setups[0].dataDirectory)/member/wal", toPath: fast)
        try cluster.startAndWait(2, adding: ["--force-new-cluster"])
        try cluster.start(0, adding: flags)
        try waitUntil("the saved fence") { files.fileExists(atPath: fence(of: 0)) }
        killAll()
        try #require(files.fileExists(atPath: binding))
        // An earlier version left a fence without this file.
        try files.removeItem(atPath: binding)
        try cluster.start(0, adding: flags)
        try waitUntil("the binding") { files.fileExists(atPath: binding) }
        cluster.killNine(0)
        try wipe(0)
        try cluster.start(0, adding: flags)
        try cluster.members[0]?.waitForLog("is unsafe without it")
    }
}

extension KvdCluster {
    func history(of n: Int) throws -> [String: Any] {
        try client(n).request("GET", "/v2/status").json["history"] as? [String: Any] ?? [:]
    }

    /// Waits until the member has one.
    func historyName(of n: Int) throws -> String {
        try waitUntil("a name of the history") { try history(of: n)["name"] != nil }
        return try #require(try history(of: n)["name"] as? String)
    }
}
