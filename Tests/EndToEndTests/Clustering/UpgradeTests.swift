import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// This kvd beside a release that knows no names of histories.
@Suite(
    .long, .serialized,
    .enabled(if: ExternalPrograms.earlierKvd != nil, "needs kvd 0.4.0 in KVD_EARLIER_BIN"))
struct UpgradeTests {
    private let cluster: KvdCluster
    private let current = ProcessSupport.executable("kvd")

    init() throws {
        cluster = try KvdCluster(
            size: 3, extra: MemberSetup.slowTiming + ["--snapshot-count", "200"],
            executable: try #require(ExternalPrograms.earlierKvd)
        ).started()
    }

    @Test func aRollingUpgradeUnderLoadAndKillsNamesTheHistory() throws {
        let writers = FailoverWriters(ports: cluster.clientPorts, round: 0)
        defer { _ = writers.stop() }
        func restart(_ n: Int, isUpgraded: Bool) throws {
            cluster.killNine(n)
            // The manual has this step for a downgrade.
            if !isUpgraded { unlink("\(cluster.setups[n].dataDirectory)/member/snap/db") }
            let count = writers.count
            try waitUntil("load on two", within: .seconds(60)) { writers.count > count + 500 }
            try cluster.start(n, executable: isUpgraded ? current : nil)
            try cluster.waitReady()
        }
        for n in 0..<3 {
            #expect(try cluster.history(of: 0)["name"] == nil)
            try restart(n, isUpgraded: true)
            let leader = try cluster.leader()
            try restart(leader, isUpgraded: leader <= n)
        }
        let name = try cluster.historyName(of: 0)
        // The earlier release reads the snapshots, and writes some without the name.
        for isUpgraded in [false, true] {
            for n in 0..<3 { try restart(n, isUpgraded: isUpgraded) }
        }
        print("rolling upgrade: \(writers.stop())")
        for n in 0..<3 {
            #expect(try cluster.historyName(of: n) == name)
            #expect(try writers.missing(on: cluster.clientPorts[n]).isEmpty)
        }
    }

    @Test func aMemberOfAnEarlierClusterIsKeptOutOfANewOne() throws {
        _ = try cluster.client(2).request("PUT", "/v2/keys/abandoned", form: "value=1")
        for n in 0..<3 { cluster.killNine(n) }
        for n in 0..<2 {
            try FileManager.default.removeItem(atPath: cluster.setups[n].dataDirectory)
            try cluster.start(n, executable: current)
        }
        try cluster.waitReady()
        try cluster.start(2)
        for n in 0..<3 { try cluster.members[n]?.waitForLog("history mismatch") }
        #expect(try cluster.client(0).request("GET", "/v2/keys/abandoned").status == 404)

        cluster.killNine(2)
        try FileManager.default.removeItem(atPath: cluster.setups[2].dataDirectory)
        try cluster.startAndWait(2)
    }

    @Test(arguments: [false, true])
    func aMemberFromBeforeARestoreIsKeptOut(isUpgraded: Bool) throws {
        let backup = cluster.folder.path("backup.ksnap")
        try Data(cluster.client(0).request("GET", "/v2/admin/backup").body)
            .write(to: URL(filePath: backup))
        _ = try cluster.client(2).request("PUT", "/v2/keys/abandoned", form: "value=1")
        for n in 0..<3 { cluster.killNine(n) }
        try cluster.start(2, executable: isUpgraded ? current : nil)
        for n in 0..<2 {
            try FileManager.default.removeItem(atPath: cluster.setups[n].dataDirectory)
            try cluster.restore(backup, as: n)
            try cluster.start(n, executable: current)
            for member in [n, 2] { try cluster.members[member]?.waitForLog("history mismatch") }
        }
        try cluster.members[0]?.waitReady()
        #expect(try cluster.client(0).request("GET", "/v2/keys/abandoned").status == 404)
    }
}
