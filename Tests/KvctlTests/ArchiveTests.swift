import Foundation
import Platform
import ProcessSupport
import TestSupport
import Testing

/// `--wal-archive` and its command, with real members.
@Suite struct ArchiveTests {
    private let dump = ProcessSupport.executable("kvd-dump").path

    /// Members and the target fail at random. Each put has its revision as its value.
    @Test func eachRestoreEqualsTheStateAtItsRevision() throws {
        let place = try TemporaryDirectory()
        let (remote, away) = (place.path("remote"), place.path("away"))
        try FileManager.default.createDirectory(atPath: remote, withIntermediateDirectories: false)
        let send = #"sh -c 'cd "$0" && install -D "$1" "$2.part" && mv "$2.part" "$2"'"#
        let (cluster, kvctl) = try KvctlSession.started(
            size: 3,
            extra: MemberSetup.fastTiming + [
                "--wal-archive", place.path("a $(b); c"), "--wal-archive-interval", "100ms",
                "--wal-archive-command", "\(send) \(remote)",
            ])
        var (random, states, keys) = (SplitMix64(seed: 42), [Int: [String]](), [String: String]())
        func write() throws {
            let (key, value) = ("/k\(random.next() % 5)", "\(states.count)")
            let json = #"{"key":"\#(base64(key))","value":"\#(base64(value))"}"#
            // A put that is repeated has the same effect.
            let revision = try waitFor("a put") { () -> Int? in
                let answer = try cluster.client(0).request("POST", "/v3/kv/put", form: json)
                return answer.text.firstMatch(of: /"revision":"(\d+)"/).flatMap { Int($0.1) }
            }
            keys[key] = value
            states[revision] = keys.map { "\($0)=\($1)" }.sorted()
        }
        try waitUntil("a snapshot of each member") {
            try kvctl.run("ls \(remote)/*/*.ksnap | wc -l").output == "3\n"
        }
        for round in 0..<3 {
            if round == 1 { try FileManager.default.moveItem(atPath: remote, toPath: away) }
            for _ in 0..<5 { try write() }
            if round == 1 {
                try waitUntil("the problem") {
                    try kvctl.run("kvctl status").output.contains(
                        "--wal-archive-command exited with")
                }
                let metrics = try cluster.client(0).request("GET", "/metrics").text
                #expect(metrics.contains("kvd_wal_archive_lag_seconds"))
            }
            try cluster.restart(Int(random.next() % 3))
            if round == 1 { try FileManager.default.moveItem(atPath: away, toPath: remote) }
        }
        try write()
        func restored(_ revision: Int) throws -> [String] {
            try kvctl.run(
                "\(dump) store --archive \(remote) --api 3 --values --at-revision \(revision)"
            ).output.matches(of: /"(\/k\d)" .* "(\d+)"/).map { "\($0.1)=\($0.2)" }
        }
        // The snapshot of a restarted member can reach the target before the earlier logs.
        for (revision, state) in states {
            try waitUntil("revision \(revision) at the target") { try restored(revision) == state }
        }
        for member in 0..<3 { cluster.killNine(member) }
        for (revision, state) in states { #expect(try restored(revision) == state, "\(revision)") }
        let report = try kvctl.run("\(dump) verify \(remote)")
        #expect(report.status == 0, "\(report.output)\(report.errors)")
    }

    private func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }

    @Test func anArchiveThatIsGoneStopsNoWriteAndCatchesUp() throws {
        let place = try TemporaryDirectory()
        let (archive, away) = (place.path("archive"), place.path("away"))
        let (cluster, kvctl) = try KvctlSession.started(
            extra: MemberSetup.fastTiming + [
                "--wal-archive", archive, "--wal-archive-interval=50ms",
            ])
        try cluster.members[0]?.waitForLog("archived a snapshot")
        try FileManager.default.moveItem(atPath: archive, toPath: away)
        try kvctl.expect("kvctl set /a 1 && kvctl set /a 2", "")
        try waitUntil("the problem") {
            try kvctl.run("kvctl status").output.contains("m1: the archive is")
        }
        let metrics = try cluster.client(0).request("GET", "/metrics").text
        #expect(!metrics.contains("kvd_wal_archive_failures_total 0\n"))
        try FileManager.default.moveItem(atPath: away, toPath: archive)
        try cluster.members[0]?.waitForLog("the archive can be written again")
        // A clean stop archives the rest.
        try kvctl.expect("kvctl set /a 3", "")
        cluster.members[0]?.stop(SIGTERM)
        try kvctl.expect("\(dump) store \(archive) --path /a --values | grep -o '\"3\"'", "\"3\"\n")
    }

    @Test func unsentFilesOfAVolumeThatReturnsAreSent() throws {
        let place = try TemporaryDirectory()
        let (archive, away, remote) = (place.path("archive"), place.path("away"), place.path("to"))
        let send = #"sh -c 'cd "$0" && install -D "$1" "$2"'"#
        let (cluster, kvctl) = try KvctlSession.started(
            extra: MemberSetup.fastTiming + [
                "--wal-archive", archive, "--wal-archive-interval=50ms",
                "--wal-archive-command", "\(send) \(remote)",
            ])
        func write(_ value: Int, until condition: String) throws {
            try kvctl.expect("kvctl set /a \(value)", "")
            try waitUntil(condition) { try kvctl.run(condition).status == 0 }
        }
        func has(_ value: Int, in source: String) -> String {
            "\(dump) store \(source) --path /a --values | grep '\"\(value)\"'"
        }
        try write(1, until: has(1, in: archive))
        let folder = try #require(FileManager.default.contentsOfDirectory(atPath: archive).first)
        try kvctl.expect("mv \(archive) \(away) && mkdir \(archive)", "")
        try write(2, until: has(2, in: archive))
        try kvctl.expect("mkdir \(remote)", "")
        try write(3, until: "ls \(remote)/*/*.ksnap && \(has(3, in: remote))")
        cluster.members[0]?.kill(SIGSTOP)
        try kvctl.expect("rm -r \(archive) && mv \(away) \(archive)", "")
        cluster.members[0]?.kill(SIGCONT)
        try write(4, until: has(4, in: "\(remote)/\(folder)"))
    }

    @Test func undoAndRecoverTakeOnlyTheirOwnClustersHistory() throws {
        let place = try TemporaryDirectory()
        let (archive, backup) = (place.path("archive"), place.path("backup"))
        let flags = MemberSetup.fastTiming + ["--wal-archive", archive]
        let (own, kvctl) = try KvctlSession.started(size: 2, extra: flags)
        let (other, otherKvctl) = try KvctlSession.started(extra: flags)
        for cluster in [own, other] { try cluster.members[0]?.waitForLog("archived a snapshot") }
        try kvctl.expect("kvctl set --api 3 /a own; kvctl set --api 3 /a bad", "")
        try otherKvctl.expect("for i in $(seq 9); do kvctl set --api 3 /a other; done", "")
        #expect(try otherKvctl.run("kvctl backup \(backup)").status == 0)
        other.members[0]?.stop(SIGTERM)

        let (undo, get) = ("kvctl undo /a --api 3 -y >/dev/null --from", "kvctl get --api 3 /a")
        try waitUntil("the archived write") {
            try kvctl.run("\(undo) \(archive) --to 2").status == 0
        }
        try kvctl.expect(get, "own\n")
        for source in [backup, other.folder.path("m1.etcd")] {
            try kvctl.expect("\(undo) \(source)", "", status: 1, errors: "add --other-history")
        }
        let refusal = try kvctl.run("\(undo) \(archive) --to 2 --other-history").errors
        let values = try refusal.matches(of: /kvctl undo .*/).map {
            try kvctl.run("\($0.0) -y >/dev/null && \(get)").output
        }
        #expect(values.sorted() == ["other\n", "own\n"], "\(refusal)")

        for member in 0..<2 { own.killNine(member) }
        let recover = "kvctl recover \(own.folder.path("m1.etcd")) \(archive) --bump-revision 1"
        let plan = try kvctl.run("\(recover) --dry-run")
        let raise = try #require(plan.output.firstMatch(of: /from (\d+) by (\d+)/), "\(plan)")
        #expect((Int(raise.1) ?? 0) + (Int(raise.2) ?? 0) == 11)
    }

    /// Returns a member with the key /a, once its status has the problem.
    private func member(
        in archive: String, command: String, problem: String
    ) throws -> (KvdCluster, KvctlSession) {
        let flags = ["--wal-archive", archive, "--wal-archive-command", command]
        let (cluster, kvctl) = try KvctlSession.started(extra: MemberSetup.fastTiming + flags)
        try waitUntil(problem) { try kvctl.run("kvctl status").output.contains(problem) }
        try kvctl.expect("kvctl set /a 1", "")
        return (cluster, kvctl)
    }

    @Test func theCommandAndItsOutputAreOnlyInTheLog() throws {
        let place = try TemporaryDirectory()
        let (cluster, _) = try member(
            in: place.path, command: "sh -c 'echo S3CRET; false'", problem: "exited with 1")
        try #require(cluster.members[0]).waitForLog(": S3CRET. It will be retried")
        for path in ["/v2/status", "/v2/status/members", "/debug/vars"] {
            #expect(try !cluster.client(0).request("GET", path).text.contains("S3CRET"), "\(path)")
        }
    }

    @Test func theDiscoveryProxysPasswordIsNotShown() throws {
        let (cluster, _) = try KvctlSession.started(extra: [
            "--discovery-proxy", "u:S3CRET@127.0.0.1:1",
        ])
        #expect(try !cluster.client(0).request("GET", "/debug/vars").text.contains("S3CRET"))
    }

    /// The directory makes the first attempt to put a file back fail.
    @Test(arguments: [
        ("gzip < %p > %p.gz", "is not run"), ("rm %p", "removes the files"),
        (#"sh -c 'rm "$0"; case $0 in *.ksnap) mkdir "$0.tmp";; esac' %p"#, "removes the files"),
    ])
    func aCommandDestroysNoLocalFile(command: String, problem: String) throws {
        let place = try TemporaryDirectory()
        let (cluster, kvctl) = try member(in: place.path, command: command, problem: problem)
        // A stop does not wait long for a file's return.
        if command.contains("mkdir") { try #require(cluster.members[0]).waitForLog("works again") }
        cluster.members[0]?.stop(SIGTERM)
        try kvctl.expect("\(dump) store \(place.path) | grep -c ^/1/a", "1\n")
    }

    @Test func anArchiveOfSegmentsGetsAWarning() throws {
        let place = try TemporaryDirectory()
        let segment = place.path("0000000000000000-0000000000000000.wal.lz4")
        try Data().write(to: URL(fileURLWithPath: segment))
        let flags = MemberSetup.fastTiming + ["--wal-archive", place.path]
        let cluster = try KvdCluster(size: 1, extra: flags).started()
        try #require(cluster.members[0]).waitForLog("has .wal.lz4 files from kvd before 0.4")
    }

    @Test func checkRefusesWhatCannotWork() throws {
        let kvctl = try KvctlSession(try KvdCluster(size: 1))
        let check = "\(ProcessSupport.executable("kvd").path) --check"
        let cases = [
            "--wal-archive /dev/null/x": "cannot write in \"/dev/null\"",
            "--wal-archive a --wal-archive-command 'no-such %p'": "which is not an executable",
            "--wal-archive a --wal-archive-command \"cp 'x\"": "an unterminated quote",
            "--wal-archive a --wal-archive-command 'gzip <%p >/b/%f'": "has < outside quotes",
            "--wal-archive a --wal-archive-command 'true && cp %p /b'": "has & outside quotes",
            "--wal-archive s3://bucket/kvd": "takes a local directory",
            "--wal-archive-command cp": "there is no archive",
        ]
        for (flags, error) in cases {
            try kvctl.expect("\(check) \(flags)", "", status: 1, errors: error)
        }
        #expect(try kvctl.run("\(check) --wal-archive a/b --wal-archive-command cp").status == 0)
    }
}
