import Foundation
import ProcessSupport
import TestSupport
import Testing

/// What `kvctl status` and the log say about v3.
@Suite(.serialized) struct V3StatusTests {
    @Test(arguments: [ProcessSupport.executable("kvd"), ExternalPrograms.etcd].compactMap(\.self))
    func showsRevisionSizeQuotaAndMemory(_ server: URL) throws {
        let flags = KvctlSession.calm + ["--enable-v2", "--quota-backend-bytes=1000000"]
        let (cluster, session) = try KvctlSession.started(extra: flags, server: server)
        defer { withExtendedLifetime(cluster) {} }
        let put = "head -c 300000 /dev/zero | etcdctl put k"
        let row = try session.run("\(put); kvctl status | tail -1").output.split(separator: " ")
        try #require(row.count == 12)
        #expect(row[7] == "2" && row[8].hasSuffix("kB") && row[9] == "1.0MB", "\(row)")
        #expect(row[10].contains("MB"))
        #expect(row[11].hasSuffix("s\n"), "\(row)")
        try waitUntil("the quota") { try session.run(put).status != 0 }
        try waitUntil("the verdict") {
            try session.run("kvctl status").output.hasPrefix("The quota is used up")
        }
    }

    @Test func theVerdictDoesNotHideARefusalOfV3() throws {
        let (cluster, session) = try KvctlSession.started(size: 3, extra: [])
        for member in 0..<3 { cluster.killNine(member) }
        // Without this file the cluster is older than v3, whose first write needs all members.
        for name in ["m1", "m2", "m3"] { unlink(cluster.folder.path("\(name).etcd/member/mode")) }
        for member in 0..<2 { try cluster.start(member) }
        try waitUntil("a quorum") { try session.run("kvctl set k v --api 2").status == 0 }
        try session.expect("kvctl set k v --api 3", "", status: 1)
        try waitUntil("the verdict") {
            let output = try session.run("kvctl status").output
            return output.hasPrefix("v2 accepts writes and v3 does not, and only 2 of 3")
                && output.contains("- v3 writes are refused: ")
        }
        try cluster.start(2)
        try waitUntil("the end of the refusal") {
            try !session.run("kvctl status").output.contains("v3 writes")
        }
    }

    @Test func aClusterThatSharesNoLogHasNothingToAdopt() throws {
        let (cluster, session) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        for option in ["--yes", "--dry-run", "</dev/null"] {
            try session.expect(
                "kvctl cluster adopt \(option)",
                "There is nothing to adopt: the cluster does not share its log with etcd.\n")
        }
        let status = try session.run("kvctl status -o json").output
        #expect(status.contains("cpuSeconds") && !status.contains("sharedLog"), "\(status)")
    }

    @Test func theLogCountsTheKeysOfV3() throws {
        let (cluster, session) = try KvctlSession.started(
            extra: KvctlSession.calm + ["--snapshot-count=5"])
        try session.expect("for k in a b c; do kvctl set $k v --api 3; done", "")
        func isLogged(_ start: String) throws -> Bool {
            try String(contentsOfFile: cluster.folder.path("m1.log"), encoding: .utf8)
                .split(separator: "\n").contains { $0.contains(start) && $0.contains(" 3 v3 keys") }
        }
        try waitUntil("a snapshot") {
            _ = try session.run("head -c 10000 /dev/zero | etcdctl put a")
            return try isLogged("saved snapshot")
        }
        try cluster.restart(0)
        #expect(try isLogged("loaded snapshot"))
    }
}
