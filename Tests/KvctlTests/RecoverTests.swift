import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// `kvctl recover`
@Suite struct RecoverTests {
    @Test func aRejoiningMemberIsNoWitness() throws {
        let (cluster, kvctl) = try KvctlSession.started(size: 3, extra: MemberSetup.fastTiming)
        for member in 0..<3 { cluster.members[member]?.stop(SIGTERM) }
        try kvctl.expect("touch \(cluster.folder.path("m2.etcd"))/member/REJOIN", "")
        try cluster.start(1)
        try waitUntil("its status") {
            (try? cluster.client(1).request("GET", "/v2/status"))?.status == 200
        }
        let recover = "kvctl recover \(cluster.folder.path("m1.etcd"))"
        let plan = try kvctl.run(
            "\(recover) \(cluster.folder.path("m3.etcd")) --dry-run --timeout 60")
        #expect(plan.output.contains("No acknowledged write is missing"), "\(plan)")
        cluster.killNine(1)
        try cluster.start(0)
        try waitUntil("its status") {
            (try? cluster.client(0).request("GET", "/v2/status"))?.status == 200
        }
        let own = try kvctl.run("kvctl recover \(cluster.folder.path("m2.etcd")) --dry-run")
        #expect(!own.errors.contains("the quorum is not lost"), "\(own)")
        cluster.killNine(0)
        #expect(try kvctl.run("\(recover) -y").status == 0)
        try kvctl.expect("\(recover) -y", "", status: 1, errors: "is recovered already")
    }

    @Test func theLongestLogBecomesANewCluster() throws {
        let (cluster, kvctl) = try KvctlSession.started(size: 5, extra: MemberSetup.fastTiming)
        let dirs = (1...5).map { cluster.folder.path("m\($0).etcd") }
        let recover = "kvctl recover \(dirs[0])"
        try kvctl.expect("kvctl set --api 3 /a early", "")
        try kvctl.expect(recover, "", status: 1, errors: "stop this member first")
        cluster.members[0]?.stop(SIGTERM)
        cluster.killNine(0)
        #expect(try kvctl.run("\(recover) --timeout 60").errors.contains("the quorum is not lost"))
        // With only a quorum left, the second member has the write.
        cluster.killNine(4)
        try cluster.waitReady()
        try kvctl.expect("kvctl set --api 3 /a late", "")
        for member in [2, 3] { cluster.killNine(member) }
        #expect(
            try kvctl.run("\(recover) -y --timeout 60").errors.contains(
                "m2 has writes that these files lack"))

        cluster.killNine(1)
        let all = try kvctl.run("\(recover) \(dirs[1]) \(dirs[4]) --dry-run").output
        #expect(all.contains("No acknowledged write is missing."), "\(all)")
        let result = try kvctl.run("\(recover) \(dirs[1]) --yes")
        #expect(result.output.contains("if only these members had them: m3, m4, m5."), "\(result)")
        try cluster.startAndWait(0)
        try kvctl.expect("kvctl get --api 3 /a; kvctl member list | wc -l", "late\n2\n")
        let status = try cluster.client(0).request("GET", "/v2/status").text
        #expect(status.contains(#""revision":1000000003"#), "\(status)")
        let dump = ProcessSupport.executable("kvd-dump").path
        try kvctl.expect("\(dump) verify \(dirs[0])/before-recovery-* >/dev/null", "")

        // The printed lines add the next member.
        let add = try #require(result.output.firstMatch(of: /kvctl -e .* member add m2 .*/)).0
        let flags = try #require(result.output.firstMatch(of: /kvd (--name m2 .*?) +#/)).1
        #expect(try kvctl.run("rm -r \(dirs[1]); \(add)").status == 0)
        try cluster.startAndWait(1, adding: flags.split(separator: " ").map(String.init))
        try kvctl.expect("kvctl get --api 3 /a -e 127.0.0.1:\(cluster.clientPorts[1])", "late\n")
    }

    /// - Parameter haveLeader: whether they serve before they reach the recovered member, as behind
    ///   a network partition.
    @Test(arguments: [false, true])
    func oldMembersAreFencedAndKeepTheirLaterWrites(haveLeader: Bool) throws {
        let (cluster, kvctl) = try KvctlSession.started(size: 3, extra: MemberSetup.fastTiming)
        let endpoints = cluster.clientPorts.map { "-e 127.0.0.1:\($0)" }
        func startOldCluster() throws {
            for member in [1, 2] { try cluster.start(member) }
            try waitUntil("a write") { try kvctl.run("kvctl set /b x \(endpoints[1])").status == 0 }
        }
        func requireStatus(of member: Int, _ text: String) throws {
            try waitUntil("the report of kvctl status") {
                let result = try kvctl.run("kvctl status \(endpoints[member])")
                return result.status == 1 && result.output.contains(text)
            }
        }
        try waitUntil("the history's name") {
            try cluster.client(0).request("GET", "/v2/status").text.contains(#"history":{"name":""#)
        }
        cluster.members[0]?.stop(SIGTERM)
        cluster.killNine(0)
        try waitUntil("a later write") { try kvctl.run("kvctl set /a late").status == 0 }
        for member in [1, 2] { cluster.killNine(member) }
        try kvctl.expect("kvctl recover \(cluster.folder.path("m1.etcd")) -y >said", "")
        if haveLeader { try startOldCluster() }
        try cluster.start(0)
        try cluster.members[0]?.waitReady()
        for member in [1, 2] where !haveLeader { try cluster.start(member) }

        for member in [1, 2] { try cluster.members[member]?.waitForLog("this member is fenced") }
        try requireStatus(of: 0, "of the cluster from before the recovery is running")
        try requireStatus(of: 0, "Members of two clusters run")
        try requireStatus(of: 1, "is fenced")
        try kvctl.expect("kvctl set /a new \(endpoints[0])", "")
        cluster.killNine(0)
        for member in [1, 2] {
            let client = try cluster.client(member)
            try waitUntil("the leader's end") {
                try client.request("GET", "/metrics").text.contains("etcd_server_has_leader 0")
            }
            #expect(try client.request("GET", "/v2/keys/a").text.contains("fenced"))
            #expect(try client.request("PUT", "/v2/keys/a?value=x").text.contains("fenced"))
        }

        for member in [1, 2] {
            let directory = cluster.setups[member].dataDirectory
            try waitUntil("the saved fence") {
                try Invocation(built: "kvd-dump", ["stat", directory]).output().contains("fenced")
            }
            cluster.killNine(member)
            try cluster.start(member)
            try requireStatus(of: member, "is fenced")
            cluster.killNine(member)
            try FileManager.default.removeItem(atPath: "\(directory)/member/FENCED")
        }
        try startOldCluster()
        try kvctl.expect("kvctl get /a \(endpoints[1])", "late\n")
    }

    @Test func aLostMemberIsReportedBeforeItHasLaterWrites() throws {
        let (cluster, kvctl) = try KvctlSession.started(size: 3, extra: MemberSetup.fastTiming)
        cluster.killNine(2)
        try waitUntil("a later write") { try kvctl.run("kvctl set /a late").status == 0 }
        for member in [0, 1] { cluster.killNine(member) }
        try kvctl.expect("kvctl recover \(cluster.folder.path("m1.etcd")) -y >said", "")
        try cluster.startAndWait(0)
        cluster.killNine(0)
        try cluster.startAndWait(0)
        try cluster.start(2)
        let warning = "of the cluster from before the recovery is running"
        try cluster.members[0]?.waitForLog(warning)
        cluster.killNine(2)
        try waitUntil("the end of the report") {
            try !cluster.client(0).request("GET", "/v2/status").text.contains(warning)
        }
    }

    /// Writes `/a` into a cluster of two, and kills both members. The first has these flags.
    private func lose(_ cluster: KvdCluster, flags: [String] = []) throws -> KvctlSession {
        try cluster.start(1)
        try cluster.startAndWait(0, adding: flags)
        let kvctl = try KvctlSession(cluster)
        try kvctl.expect("kvctl set /a 1", "")
        for member in 0..<2 { cluster.killNine(member) }
        return kvctl
    }

    /// Recovers the first member, and reads both its new and its old files.
    private func recover(_ cluster: KvdCluster, _ kvctl: KvctlSession, flags: [String] = []) throws
    {
        let words = ["kvctl recover -y", cluster.folder.path("m1.etcd")] + flags
        let result = try kvctl.run(words.joined(separator: " "))
        let old = try #require(result.output.firstMatch(of: /The old files are in (.*)\./)).1
        try cluster.startAndWait(0, adding: flags)
        try kvctl.expect(
            "kvctl set /a 2; kvctl undo /a -y --from \(old) >/dev/null; kvctl get /a", "1\n")
    }

    @Test(arguments: ["log", "m1.etcd/member/wal", "m1.etcd/../m1.etcd/member/wal/"])
    func aNamedLogIsReplacedInItsPlace(path: String) throws {
        let cluster = try KvdCluster(size: 2)
        let flags = ["--wal-dir=\(cluster.folder.path(path))"]
        let (kvctl, backup) = (
            try lose(cluster, flags: flags), cluster.folder.path("\(path)/monday")
        )
        try kvctl.expect("touch \(backup)", "")
        try recover(cluster, kvctl, flags: flags)
        if path == "log" { try kvctl.expect("test -e \(backup)", "") }
    }

    @Test func aLinkedLogStaysOnItsDisk() throws {
        let cluster = try KvdCluster(size: 2)
        let kvctl = try lose(cluster)
        let (link, log) = (cluster.folder.path("m1.etcd/member/wal"), cluster.folder.path("log"))
        try kvctl.expect("mv \(link) \(log); ln -s ../../log \(link)", "")
        try recover(cluster, kvctl)
        try kvctl.expect("test \(link) -ef \(log)", "")
    }

    @Test(.mountsTmpfs) func aLogThatWouldMoveWithTheOldFilesIsRefused() throws {
        let cluster = try KvdCluster(size: 2)
        let kvctl = try lose(cluster)
        let dir = cluster.folder.path("m1.etcd")
        let (wal, recover) = ("\(dir)/member/wal", "kvctl recover \(dir) -y >said")
        for line in [
            "unshare -m sh -c 'mount --bind \(wal) \(wal); \(recover)'",
            "mv \(wal) \(wal)2; \(recover) --wal-dir \(wal)2",
            "\(recover) --wal-dir \(wal)2 --dry-run",
        ] {
            try kvctl.expect(line, "", status: 1, errors: "--force-new-cluster")
        }
        try kvctl.expect("ls -A \(dir)", "member\n")
    }

    @Test func aMemberWithWrongKeysIsTheLastChoice() throws {
        let cluster = try KvdCluster(size: 2)
        let kvctl = try lose(cluster)
        let (own, copy) = (cluster.folder.path("m1.etcd"), cluster.folder.path("copy"))
        try kvctl.expect("cp -a \(own) \(copy); touch \(own)/member/VOID", "")
        #expect(try kvctl.run("kvctl recover \(own) --dry-run").output.contains("keys differ"))
        let both = try kvctl.run("kvctl recover \(own) \(copy) --dry-run").output
        #expect(both.contains("The longest log is in \(copy)") && !both.contains("keys differ"))
    }

    @Test func aMemberThatIsNotUnderstoodIsNotLost() throws {
        let (cluster, kvctl) = try KvctlSession.started(size: 2, extra: MemberSetup.fastTiming)
        try kvctl.expect("kvctl set /a 1", "")
        cluster.killNine(0)
        let recover = "ETCDCTL_ENDPOINTS= kvctl recover \(cluster.folder.path("m1.etcd")) -y >said"
        func expectRefusal(_ evidence: String, _ options: String = "") throws {
            let result = try kvctl.run("\(recover) \(options)")
            #expect(result.status == 1 && result.errors.contains(evidence), "\(result)")
        }
        cluster.members[1]?.kill(SIGSTOP)
        try expectRefusal("add --lost m2", "--timeout 1")
        cluster.killNine(1)

        // It serves clients at another address than the advertised one, and only with TLS.
        let files = try TestAuthority("ca", in: kvctl.folder.path("ca")).issue("m2")
        let port = try FreePorts.take(1)[0]
        let url = "https://127.0.0.1:\(port)"
        try cluster.start(
            1,
            adding: [
                "--listen-client-urls", url, "--cert-file", files.certificate, "--key-file",
                files.key,
            ])
        try waitUntil("the status at the other address") {
            try kvctl.run("curl -fk \(url)/v2/status").status == 0
        }
        try expectRefusal(":\(cluster.peerPorts[1]) accepts connections", "-e \(url)")
        try expectRefusal(
            "is not lost", "-e \(url) --insecure-skip-tls-verify --lost m2 --timeout 60")
        cluster.killNine(1)

        try cluster.start(1, .alone, adding: ["--data-dir", cluster.folder.path("other")])
        try cluster.waitReady()
        try expectRefusal("it belongs to cluster", "--timeout 60")
        try kvctl.expect("\(recover) --lost m9", "", status: 2, errors: "m9 is not a member")
        try kvctl.expect("\(recover) --lost m2", "")
    }
}
