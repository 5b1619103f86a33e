import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Tests kvctl's native commands. Each runs as a real process against a real member.
@Suite(.serialized) struct KvctlTests {
    private let cluster: KvdCluster
    private let kvctl: KvctlSession

    init() throws {
        cluster = try KvdCluster(size: 1, extra: KvctlSession.calm).started()
        kvctl = try KvctlSession(cluster)
    }

    private func expect(
        _ line: String, _ output: String, status: Int32 = 0,
        _ location: SourceLocation = #_sourceLocation
    ) throws {
        try kvctl.expect(line, output, status: status, location)
    }

    @Test func readsAndWritesKeys() throws {
        try expect("kvctl set /app/color green", "")
        try expect("kvctl get /app/color", "green\n")
        try expect("echo -n blue | kvctl set /app/color; kvctl get /app/color", "blue\n")
        try expect("kvctl set /app/color red --if-value green", "", status: 1)
        try expect("kvctl set /app/color red --if-value blue; kvctl get /app/color", "red\n")
        try expect("kvctl mk /app/size 1; kvctl mk /app/size 2", "", status: 1)
        try expect("kvctl mkdir /app/empty", "")
        try expect("kvctl ls /app", "/app/color\n/app/empty/\n/app/size\n")
        try expect("kvctl ls -r / | head -2", "/app/\n/app/color\n")
        try expect(
            "kvctl tree /app --values",
            """
            /app
            ├── color = red
            ├── empty/
            └── size = 1

            2 keys, 1 directory

            """)
        try expect("kvctl rm /app", "", status: 1)
        try expect("kvctl rm -r /app; kvctl ls /", "")
        try expect("kvctl get", "", status: 2)
        #expect(
            try kvctl.run("kvctl nosuch").errors
                == "kvctl: there is no command nosuch. See kvctl --help\n")
        try expect("kvctl nosuch", "", status: 2)
        // These aliases match etcdctl 3.
        try expect("kvctl put /j y; kvctl del /j", "")
        let json = try kvctl.run("kvctl set /j x; kvctl get -o json /j")
        #expect(json.output.contains(#""key":"/j""#) && json.output.contains(#""value":"x""#))
        let curl = try kvctl.run("kvctl get --curl /j")
        #expect(curl.errors.contains("curl 'http://127.0.0.1"))
    }

    @Test func exportAndImport() throws {
        try expect(
            "kvctl set /a/1 one; kvctl set /a/2 $'two\\nlines' --ttl 500; kvctl mkdir /a/empty", "")
        let export = try kvctl.run("kvctl export /a | tee all")
        #expect(export.output.split(separator: "\n").count == 3)
        #expect(export.output.contains(#"{"key":"/a/1","value":"one"}"#))
        try expect(
            "kvctl rm -r /a; kvctl import --dry-run all; kvctl ls /",
            "make  /a/1\nmake  /a/2\nmake  /a/empty\n")
        try expect(
            "kvctl import all; kvctl get /a/2; kvctl ls /a", "two\nlines\n/a/1\n/a/2\n/a/empty/\n")
        let again = try kvctl.run("kvctl import < all")
        #expect(again.errors.hasPrefix("0 made, 1 changed, 2 as they were"))
        // Keys are written concurrently, but the last line for each key wins.
        let many = (0..<300).map { #"{"key":"/many/\#($0 % 150)","value":"\#($0)"}"# }
        try many.joined(separator: "\n").write(
            toFile: kvctl.folder.path("many"), atomically: true, encoding: .utf8)
        #expect(try kvctl.run("kvctl import many").errors.hasPrefix("150 made, 150 changed"))
        try expect("kvctl get /many/7", "157\n")
        let broken = try kvctl.run("echo '{}' | kvctl import")
        #expect(broken.status == 1 && broken.errors.contains("line 1"))
    }

    @Test func editsAValue() throws {
        try expect("kvctl set /e old", "")
        try expect("EDITOR='sed -i s/old/new/' kvctl edit /e; kvctl get /e", "new\n")
        try expect("EDITOR='echo made >' kvctl edit /made; kvctl get /made", "made\n")
        // Another client changes the key meanwhile.
        let script =
            "printf '#!/bin/sh\\nkvctl set /e theirs\\necho mine > $1\\n' > ed; chmod +x ed; "
        let lost = try kvctl.run(script + "EDITOR=./ed kvctl edit /e; kvctl get /e")
        #expect(lost.output == "theirs\n")
        #expect(lost.errors.contains("-theirs") && lost.errors.contains("+mine"))
    }

    @Test func optionsMayComeBeforeTheCommand() throws {
        let start = "ETCDCTL_ENDPOINTS=http://127.0.0.1:1 kvctl -e \(kvctl.endpoints)"
        try expect("\(start) set /a get; \(start) get /a", "get\n")
        try expect("\(start) --output=json member list | grep -c peerURLs", "1\n")
        try expect("\(start) lock a echo -n held", "held")
        try expect("kvctl --nosuch get /a", "", status: 2)
    }

    @Test func runsCommandsUnderALock() throws {
        let holder = try kvctl.start(
            "kvctl lock deploy sh -c 'echo $KVCTL_LOCK_TOKEN; until [ -e go ]; do :; done; exit 7'",
            name: "holder")
        try waitUntil("the lock") { !kvctl.read("holder.out").isEmpty }
        try expect("kvctl lock --no-wait deploy true", "", status: 1)
        let next = try kvctl.start("kvctl lock deploy sh -c 'echo $KVCTL_LOCK_TOKEN'", name: "next")
        // A command that cannot be started leaves no lock behind.
        try expect("kvctl lock other nosuchprogram", "", status: 1)
        try expect("kvctl lock other --ttl 5 true", "", status: 2)
        try expect("touch go", "")
        try waitUntil("both") { !holder.isRunning && !next.isRunning }
        #expect(holder.status == .exited(7) && next.status == .exited(0))
        let tokens = ["holder.out", "next.out"].compactMap {
            UInt64(kvctl.read($0).trimmingCharacters(in: .newlines))
        }
        #expect(tokens.count == 2 && tokens[0] < tokens[1])
        try expect("kvctl ls /_locks", "")
    }

    @Test func aLockIsLostAtItsExpirationWhileTheMemberStandsStill() throws {
        let holder = try kvctl.start(
            "kvctl lock --ttl 3 deploy sh -c 'echo begun; sleep 12; echo went on'", name: "holder"
        ) { !kvctl.read("holder.out").isEmpty }
        cluster.members[0]?.kill(SIGSTOP)
        defer { cluster.members[0]?.kill(SIGCONT) }
        try waitUntil("the end of the command") { !holder.isRunning }
        #expect(holder.status == .exited(75))
        #expect(kvctl.read("holder.out") == "begun\n")
    }

    @Test func watchesKeys() throws {
        let watch = try kvctl.start(
            "exec kvctl watch -r /w --after 1 --exec 'echo $KVCTL_ACTION $KVCTL_KEY $KVCTL_VALUE'",
            name: "watch")
        defer { watch.stop() }
        try expect("kvctl set /w/a 1; kvctl set /w/b 2", "")
        try waitUntil("two changes") { kvctl.read("watch.out") == "set /w/a 1\nset /w/b 2\n" }
        // The watch survives a restart of the member.
        try cluster.restart(0)
        try expect("kvctl rm /w/a", "")
        try waitUntil("the third") { kvctl.read("watch.out").hasSuffix("delete /w/a\n") }
    }

    @Test func managesMembers() throws {
        let status = try kvctl.run("kvctl status")
        #expect(status.output.contains("leader"))
        // This machine's disk may be nearly full.
        let isWell = status.status == 0 && status.output.hasPrefix("All is well.\n")
        #expect(isWell || status.output.contains("MB are free"), "\(status.output)")
        let ping = try kvctl.run("kvctl ping --count 2")
        #expect(ping.status == 0 && ping.output.contains(" ms"))
        #expect(try kvctl.run("kvctl member").output.contains("m1"))
        #expect(try kvctl.run("kvctl check disk . --count 20").output.hasPrefix("A sync takes"))
        try expect("kvctl set /kept 1; kvctl backup all.ksnap", "")
        let restored = try kvctl.run(
            "kvctl restore all.ksnap --data-dir new.etcd; ls new.etcd/member")
        #expect(restored.output.contains("snap") && restored.output.contains("wal"))
        try expect("kvctl user add root:pw; kvctl role add r; kvctl role grant r --read '/a/*'", "")
        try expect("kvctl role list r", "ROLE  READ  WRITE\nr     /a/*  \n")
        try expect("kvctl user grant root r; kvctl user list", "USER  ROLES\nroot  r,root\n")
        try expect("kvctl auth enable", "")
        try expect("kvctl auth -u root:pw; kvctl auth disable -u root:pw", "auth is on\n")
    }

    @Test func printsHelpAndTheManual() throws {
        for shell in ["bash", "zsh", "fish"] {
            #expect(try kvctl.run("kvctl completion \(shell)").output.contains("mirror"))
        }
        try expect("kvctl set /abc 1; kvctl mkdir /abd; bash -n <(kvctl completion bash)", "")
        let page = try kvctl.run("kvctl manual")
        for word in ["mirror", "edit", "\\-\\-prune", "member add"] {
            #expect(page.output.contains(word), "\(word)")
        }
        #expect(!page.output.contains("\n\n"))
        #expect(try kvctl.run("kvctl get --help").output.contains("kvctl get [options] <key>"))
        #expect(try kvctl.run("kvctl --version").output.hasPrefix("kvctl "))
    }
}
