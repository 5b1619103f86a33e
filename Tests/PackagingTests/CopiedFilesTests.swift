import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Operators and kubeadm copy restored or earlier files into a member's data dir.
@Suite struct CopiedFilesTests {
    private static let hasEtcd = ExternalPrograms.etcd != nil && ExternalPrograms.etcdctl != nil
    private let cluster: KvdCluster

    init() throws { cluster = try KvdCluster(size: 1) }

    /// Runs a shell command beside the data dir, `m1.etcd`.
    private func shell(_ command: String) throws {
        _ = try Invocation(["/bin/sh", "-ec", command], in: cluster.folder.url.path).output()
    }

    /// cp fails if a running member renames a temporary file meanwhile.
    private func copyDataDirectory() throws {
        try waitUntil("a copy") { (try? shell("rm -rf copy; cp -r m1.etcd copy")) != nil }
    }

    private func start(_ flags: String...) throws {
        try cluster.start(0, adding: flags)
        try cluster.waitReady()
    }

    private func stop() {
        cluster.members[0]?.kill(SIGTERM)
        cluster.members[0]?.wait()
    }

    private func put(_ prefix: String, count: Int, bytes: Int = 3) throws {
        let client = try cluster.client(0)
        let value = Data(count: bytes).base64EncodedString()
        for number in 0..<count {
            let key = Data("\(prefix)\(number)".utf8).base64EncodedString()
            let answer = try client.json(
                "POST", "/v3/kv/put", #"{"key":"\#(key)","value":"\#(value)"}"#)
            try #require(answer.status == 200, "\(answer.text)")
        }
    }

    /// Returns the number of keys for each first letter.
    private func counts() throws -> [Character: Int] {
        let all = #"{"key":"AA==","range_end":"AA==","keys_only":true}"#
        let keys = try cluster.client(0).json("POST", "/v3/kv/range", all).text
            .matches(of: /"key":"(.*?)"/).compactMap { Data(base64Encoded: String($0.1))?.first }
        return Dictionary(keys.map { (Character(UnicodeScalar($0)), 1) }, uniquingKeysWith: +)
    }

    private func expectRefusal(_ words: String, adding flags: [String] = []) throws {
        try cluster.start(0, adding: flags)
        let member = try #require(cluster.members[0])
        try waitUntil("a refusal; the log:\n\(member.log)") { !member.isRunning }
        #expect(member.log.contains(words), "\(member.log)")
    }

    /// The tools predict the refusal.
    private func expectRefusalByAll(_ words: String) throws {
        let dump = ProcessSupport.executable("kvd-dump").path
        for check in ["stat", "verify"] {
            try shell("\(dump) \(check) m1.etcd >report && exit 1; grep -qF '\(words)' report")
        }
        try expectRefusal(words)
    }

    // MARK: An earlier copy

    /// The copier reads the log first, and the mark some writes later.
    @Test func aCopyOfARunningMemberStartsOnlyOverItsOwnDir() throws {
        try start()
        try put("a", count: 5)
        try copyDataDirectory()
        try put("b", count: 5)
        // A tick writes the mark, and the first change can be one that began before the copy.
        let path = cluster.folder.path("m1.etcd/member/mark")
        for _ in 0..<2 {
            let before = FileManager.default.contents(atPath: path)
            try waitUntil("a newer mark") {
                try put("b", count: 1)
                return FileManager.default.contents(atPath: path) != before
            }
        }
        stop()
        try shell("cp m1.etcd/member/mark copy/member; cp -r copy/. m1.etcd")
        try start()
        #expect(try counts() == ["a": 5])
        stop()
        // Nothing tells this dir from one whose log has lost its end.
        try shell("rm -r m1.etcd; mv copy m1.etcd")
        try expectRefusal("--force-new-cluster")
    }

    @Test func aCopyOverTheRunningMemberIsServedAfterItsStop() throws {
        try start()
        try put("a", count: 5)
        stop()
        try copyDataDirectory()
        try start()
        try put("b", count: 30)
        try shell("cp -r copy/. m1.etcd")
        try put("b", count: 2)
        stop()
        try start()
        #expect(try counts() == ["a": 5])
    }

    /// The later run leaves a segment and snapshots that the copy does not overwrite.
    @Test(arguments: ["20", "100000"])
    func laterSegmentsAreSetAside(snapshotCount: String) throws {
        try start()
        try put("a", count: 5)
        stop()
        try copyDataDirectory()
        try start("--snapshot-count", snapshotCount)
        let padding = "value=" + String(repeating: "x", count: 1 << 20)
        let log = cluster.folder.path("m1.etcd/member/wal")
        try waitUntil("a second segment", within: .seconds(120)) {
            _ = try cluster.client(0).request("PUT", "/v2/keys/padding", form: padding)
            return try FileManager.default.contentsOfDirectory(atPath: log)
                .contains { $0.hasPrefix("0000000000000001-") }
        }
        try put("b", count: 30)
        stop()
        try shell("cp -r copy/. m1.etcd")
        try start()
        #expect(try counts() == ["a": 5])
    }

    /// Both runs after the copy have the same term, and reach the same indices.
    @Test func aSnapshotOfTheAbandonedRunNeverComesBack() throws {
        try start()
        try put("a", count: 5)
        stop()
        try copyDataDirectory()
        try start("--snapshot-count", "20")
        try put("b", count: 25)
        try waitUntil("a snapshot") { (try? shell("ls m1.etcd/member/snap/*.ksnap")) != nil }
        stop()
        try shell("cp -r copy/. m1.etcd; rm m1.etcd/member/run*")
        try start()
        try put("c", count: 60)
        stop()
        try start()
        #expect(try counts() == ["a": 5, "c": 60])
    }

    /// A second rsync leaves the files of two runs, too.
    @Test func aLaterCopyOverAnEarlierOneKeepsAllWrites() throws {
        try start()
        try put("a", count: 5)
        try copyDataDirectory()
        try put("b", count: 5)
        stop()
        try shell("cp -r m1.etcd/. copy; rm -r m1.etcd; mv copy m1.etcd")
        try start()
        #expect(try counts() == ["a": 5, "b": 5])
        #expect(cluster.members[0]?.log.contains("earlier copy") == false)
    }

    // MARK: A restore

    /// Leaves a stopped member with keys a and b, and the dir `restored` with the keys a.
    private func restore(byEtcd: Bool, adding flags: String = "") throws {
        try start("--snapshot-count", "10")
        try put("a", count: 5)
        let peer = "http://127.0.0.1:\(cluster.peerPorts[0])"
        let member = "--name m1 --initial-cluster m1=\(peer) \(flags)"
        if byEtcd {
            let snapshot = "ETCDCTL_API=3 \(try #require(ExternalPrograms.etcdctl).path) snapshot"
            try shell(
                """
                \(snapshot) save saved --endpoints 127.0.0.1:\(cluster.clientPorts[0])
                \(snapshot) restore saved --data-dir restored \(member) \\
                    --initial-advertise-peer-urls \(peer)
                """)
        } else {
            stop()
            let dump = ProcessSupport.executable("kvd-dump").path
            try shell("\(dump) restore m1.etcd --to restored \(member)")
            try start("--snapshot-count", "10")
        }
        try put("b", count: 30)
        stop()
    }

    @Test(arguments: hasEtcd ? [false, true] : [false], [false, true])
    func restoredFoldersInTheOldDirAreServed(byEtcd: Bool, keepsOldFiles: Bool) throws {
        try restore(byEtcd: byEtcd)
        if !keepsOldFiles { try shell("rm -r m1.etcd/member/snap m1.etcd/member/wal") }
        try shell("echo 3.5.30 >m1.etcd/member/etcd3-peers")
        try shell("touch m1.etcd/member/REJOIN; cp -r restored/member/* m1.etcd/member")
        try start()
        try put("c", count: 60)
        try #require(try cluster.client(0).request("PUT", "/v2/keys/k?value=v").status == 201)
        try shell("test ! -e m1.etcd/member/etcd3-peers")
        stop()
        try start()
        #expect(try counts() == ["a": 5, "c": 60])
    }

    /// The old mark is beyond the restored log, or another member's, and a start drops it.
    @Test(arguments: hasEtcd ? [false, true] : [false], ["", "--initial-cluster-token other"])
    func restoredFoldersInTheOldDirPassTheChecks(byEtcd: Bool, flags: String) throws {
        try restore(byEtcd: byEtcd, adding: flags)
        let dump = ProcessSupport.executable("kvd-dump").path
        try shell(
            """
            rm -r m1.etcd/member/snap m1.etcd/member/wal
            cp -r restored/member/snap restored/member/wal m1.etcd/member
            \(dump) stat m1.etcd; \(dump) verify m1.etcd
            """)
    }

    @Test func aRestoredLogBesideOldSegmentsIsRefused() throws {
        try restore(byEtcd: false)
        try shell(
            """
            cd m1.etcd/member; mv wal/*.wal wal/0000000000000003-0000000000000000.wal
            cp -r ../../restored/member/* .
            """)
        try expectRefusal("beside segments of another log")
    }

    @Test(
        .enabled(if: hasEtcd),
        arguments: [("snap", "is from a restore, but the log"), ("wal", ".snap is missing")])
    func halfOfARestoreIsRefused(folder: String, words: String) throws {
        try restore(byEtcd: true)
        try shell("rm -r m1.etcd/member/\(folder); cp -r restored/member/\(folder) m1.etcd/member")
        try expectRefusalByAll(words)
    }

    @Test(.enabled(if: hasEtcd))
    func aRestoreWithoutItsDatabaseIsRefused() throws {
        try restore(byEtcd: true)
        try shell("rm -r m1.etcd; mv restored m1.etcd; rm m1.etcd/member/snap/db")
        try expectRefusalByAll("snap/db is missing")
    }

    @Test func aRestoredSnapshotOfV2IsRefusedAboveTheOldLog() throws {
        func set(_ value: String) throws {
            let path = "/v2/keys/k?value=\(value)"
            try #require(try cluster.client(0).request("PUT", path).status < 300)
        }
        try start()
        try set("wanted")
        stop()
        let dump = ProcessSupport.executable("kvd-dump").path
        let member = "--name m1 --initial-cluster m1=http://127.0.0.1:\(cluster.peerPorts[0])"
        try shell("\(dump) restore m1.etcd --to restored \(member)")
        try start()
        try set("unwanted")
        stop()
        try shell("rm -r m1.etcd/member/snap; cp -r restored/member/snap m1.etcd/member")
        try expectRefusalByAll("is from a restore, but the log")
    }

    /// The old log names a snapshot of that index.
    @Test func aRestoreOfAMembersOwnSnapshotIsRefusedAboveItsLog() throws {
        try start("--snapshot-count", "10")
        try put("a", count: 15)
        try waitUntil("a snapshot") { (try? shell("ls m1.etcd/member/snap/*.ksnap")) != nil }
        try put("b", count: 5)
        stop()
        let dump = ProcessSupport.executable("kvd-dump").path
        let member = "--name m1 --initial-cluster m1=http://127.0.0.1:\(cluster.peerPorts[0])"
        try shell(
            """
            \(dump) restore $(ls m1.etcd/member/snap/*.ksnap | head -n 1) --to restored \(member)
            rm -r m1.etcd/member/snap; cp -r restored/member/snap m1.etcd/member
            """)
        try expectRefusalByAll("is from a restore, but the log")
    }

    /// The restore writes `member/wal`. The old log is shorter, so it lacks the snapshot's entry.
    @Test(arguments: hasEtcd ? [false, true] : [false])
    func aRestoreIsRefusedBesideAShorterLogInTheWALDir(ofEtcd: Bool) throws {
        try restore(byEtcd: false)
        try shell("rm -r m1.etcd")
        let flags = ["--wal-dir", cluster.folder.path("log")]
        let server = ofEtcd ? ExternalPrograms.etcd : ProcessSupport.executable("kvd")
        let old = try cluster.setups[0].start(
            .alone, adding: flags + ["--enable-v2"], executable: #require(server))
        try old.waitReady()
        old.kill(SIGTERM)
        old.wait()
        // A restore of v2 has no placeholder, which would be refused first beside etcd's log.
        try shell("rm -r m1.etcd; mv restored m1.etcd; rm m1.etcd/member/snap/db")
        try expectRefusal("is from a restore, but the log", adding: flags)
        try shell("rm log/*; mv m1.etcd/member/wal/* log")
        try start(flags[0], flags[1])
        #expect(try counts() == ["a": 5])
    }

    @Test func aRestoredSnapshotIsRefusedAboveAShorterLog() throws {
        try restore(byEtcd: false, adding: "--initial-cluster-token other")
        try shell("rm -r m1.etcd")
        try start()
        stop()
        try shell("cp -r restored/member/snap m1.etcd/member")
        try expectRefusalByAll("is from a restore, but the log")
    }

    @Test func aRestoreReplacesALaterOneThatNeverStarted() throws {
        try restore(byEtcd: false)
        let member = "--name m1 --initial-cluster m1=http://127.0.0.1:\(cluster.peerPorts[0])"
        try shell(
            """
            \(ProcessSupport.executable("kvd-dump").path) restore m1.etcd --to later \(member)
            rm -r m1.etcd; mv later m1.etcd; cp -r restored/member/* m1.etcd/member
            """)
        try start()
        #expect(try counts() == ["a": 5])
    }

    @Test func aRestoredLogThatWasCopiedToTheWALDirRollsNothingBack() throws {
        try restore(byEtcd: false)
        try shell("rm -r m1.etcd; mv restored m1.etcd; cp -r m1.etcd/member/wal log")
        try start("--wal-dir", cluster.folder.path("log"))
        try put("c", count: 5)
        stop()
        try expectRefusal("used this data dir")
        try start("--wal-dir", cluster.folder.path("log"))
        #expect(try counts() == ["a": 5, "c": 5])
    }

    /// kubeadm puts etcd's dir back after a failed switch, and the switch is tried again.
    @Test(.enabled(if: hasEtcd))
    func etcdsFilesOverKvdsAreImportedAgain() throws {
        try restore(byEtcd: true)
        try shell("rm -r m1.etcd; mv restored m1.etcd")
        let etcd = try cluster.setups[0].start(
            .dataDirectory, adding: ["--enable-v2"], executable: #require(ExternalPrograms.etcd))
        try etcd.waitReady()
        etcd.kill(SIGTERM)
        etcd.wait()
        try copyDataDirectory()
        try start("--snapshot-count", "10")
        try put("b", count: 30)
        stop()
        try shell("cp -r copy/. m1.etcd")
        try start()
        #expect(try counts() == ["a": 5])
    }

    /// No segment has its name between the two steps of a replacement.
    @Test func aHalfReplacedLogIsAMemberBesideItsCopy() throws {
        try start()
        try put("k", count: 1)
        stop()
        try shell(
            """
            cd m1.etcd; mkdir before-recovery-1; cp -r member before-recovery-1; cd member/wal
            for file in *.wal; do mv $file $file.new; done; touch REPLACE.damaged-1
            """)
        try start()
        let range = try cluster.client(0).json("POST", "/v3/kv/range", #"{"key":"azA="}"#)
        #expect(range.json["kvs"] != nil)
    }
}
