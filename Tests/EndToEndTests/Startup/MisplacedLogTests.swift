import StorageIO
import Storage
import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Flags that lead away from a member's files must not give an empty store.
@Suite(.long, .serialized) struct MisplacedLogTests {
    private let bench: StartBench
    private static let fixture = "v2.3.8-killed"

    init() throws { bench = try StartBench() }

    @Test(arguments: [
        ("etcd/default", "etcd"), ("lib/etcd/default", "lib/"), ("etcd", "etcd/default"),
        ("etcd/default.etcd", "etcd/default"), ("etcd/default", "etcd/default.etcd"),
        ("data", "data\r"), ("data\r", "data"), ("data", "data "), ("data", "data # fast disk"),
        ("data", "data/member"), ("data", "data/member/"), ("data", "data/member/wal"),
        ("data", "data/member/snap"), ("data/member", "data"),
    ])
    func aDataDirBesideTheRealOneIsRefused(_ real: String, _ given: String) throws {
        let path = try bench.unpack(Self.fixture, to: real).replacing("\r", with: "\\r")
        let before = try bench.contents()
        try bench.expectRefusal(
            ["--data-dir", "\(bench.folder.path)/\(given)"], "\(path)/member/wal",
            "Set --data-dir")
        #expect(try bench.contents() == before)
    }

    @Test func aNewLogDirectoryNeedsTheLog() throws {
        let (data, fast) = (try bench.unpack(Self.fixture), bench.folder.path("fast"))
        try bench.expectRefusal(
            ["--data-dir", data, "--wal-dir", fast], "\(data)/member/wal", "Remove --wal-dir")
        try FileManager.default.moveItem(atPath: "\(data)/member/wal", toPath: fast)
        try bench.expectRefusal(["--data-dir", data, "--wal-dir", fast + "\r"], fast)
        for log in try bench.expectStart(["--data-dir", data, "--wal-dir", fast]) {
            #expect(!log.contains("holds a member"), "\(log)")
        }
        // The log is right, and the snapshots and the vote are missed.
        try bench.expectRefusal(
            ["--data-dir", "\(data)/member", "--wal-dir", fast], "Set --data-dir \(data).")
        try bench.expectRefusal(["--data-dir", data], "used this data dir", "--wal-dir")
    }

    /// Without `member/REJOIN`, the member would vote with a log that lacks entries.
    @Test func aLogThatHasLostEntriesNeedsItsDataDir() throws {
        let (data, fast) = (try bench.unpack(Self.fixture), bench.folder.path("fast"))
        try FileManager.default.moveItem(atPath: "\(data)/member/wal", toPath: fast)
        let (flags, aside) = (["--data-dir", data, "--wal-dir", fast], bench.folder.path("a/b"))
        try DataDirectory.open(data, storage: PosixStorage(), walPath: fast).leave(.rejoining)
        try FileManager.default.createDirectory(atPath: aside, withIntermediateDirectories: true)
        try FileManager.default.moveItem(atPath: data, toPath: "\(aside)/data")
        try bench.expectRefusal(flags, "is unsafe without it")
        try FileManager.default.moveItem(atPath: "\(aside)/data", toPath: data)
        try FileManager.default.removeItem(atPath: "\(data)/member/REJOIN")
        try bench.expectStart(flags)
        #expect(!FileManager.default.fileExists(atPath: "\(fast)/.needs-member"))
    }

    @Test func theLogOfEtcd3NeedsItsDataDir() throws {
        let data = try bench.unpack("v3.4.23-v3-auth", to: "a/b/c/data")
        let fast = bench.folder.path("fast")
        try FileManager.default.moveItem(atPath: "\(data)/member/wal", toPath: fast)
        try bench.expectRefusal(
            ["--data-dir", bench.folder.path("new"), "--wal-dir", fast], "Correct --data-dir")
    }

    @Test func theLogOfAnotherMemberIsRefused() throws {
        func flags(_ data: String, _ log: String) -> [String] {
            ["--data-dir", bench.folder.path(data), "--wal-dir", bench.folder.path("\(log)-log")]
        }
        for name in ["one", "two"] {
            try bench.expectStart(flags(name, name) + ["--initial-cluster-token", name]) { _ in
                let mark = bench.folder.path("\(name)/member/mark")
                try waitUntil("the mark") {
                    try CommitMark.look(at: mark, storage: PosixStorage())?.member != nil
                }
            }
        }
        try bench.expectRefusal(flags("one", "two"), "but the log in", "Check --data-dir")
        try bench.expectStart(flags("one", "one"))
    }

    @Test func theDatabaseOfEtcd3ShowsThatALogIsMissing() throws {
        let data = try bench.unpack("v3.5.16-v2-log-only")
        try FileManager.default.moveItem(
            atPath: "\(data)/member/wal", toPath: bench.folder.path("fast"))
        try bench.expectRefusal(["--data-dir", data, "--enable-v2"], "snap/db", "--wal-dir")
    }

    @Test func aMemberThatExistsStartsAndNamesTheOtherLog() throws {
        let parent = bench.folder.path("etcd")
        try bench.unpack(Self.fixture, to: "etcd.before")
        try bench.expectStart(["--data-dir", parent])
        let other = try bench.unpack(Self.fixture, to: "etcd/default")
        for log in try bench.expectStart(["--data-dir", parent]) {
            #expect(log.contains("\(other)/member/wal\" holds a member's data"), "\(log)")
        }
    }

    @Test func checkFindsWhatEndsAStart() throws {
        let damaged = try bench.unpack("v2.3.8-flipped-byte", to: "damaged")
        try bench.expectRefusal(["--data-dir", damaged], "the log is damaged")
        let both = try bench.unpack(Self.fixture, to: "both")
        try FileManager.default.createDirectory(
            atPath: "\(both)/proxy", withIntermediateDirectories: true)
        try bench.expectRefusal(["--data-dir", both], "Both member and proxy")
        try bench.expectRefusal(["--data-dir", bench.folder.path("log")], "is not a directory")
    }
}
