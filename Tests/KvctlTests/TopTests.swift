import Platform
import Foundation
import ProcessSupport
import TestSupport
import Testing

/// `kvctl top`, the warning of a growing store, and `--audit-log`.
@Suite struct TopTests {
    @Test func theWriterThatFillsTheStoreIsNamed() throws {
        let (cluster, kvctl) = try KvctlSession.started(
            size: 3, extra: MemberSetup.fastTiming + ["--quota-backend-bytes", "4000000"])
        let urls = cluster.clientPorts.map { "http://127.0.0.1:\($0)" }
        let value = Data(count: 6000).base64EncodedString()
        let key = Data("/registry/events/x".utf8).base64EncodedString()
        try kvctl.expect(
            "for n in 1 2; do head -c 1000000 /dev/zero | kvctl set --api 3 /big/$n; done", "")
        // The clients call other members than the one that is asked.
        let load = try kvctl.start(
            """
            kvctl watch --api 3 -r /registry/events/ -e \(urls[2]) & trap "kill $! 2>&-" EXIT
            until [ -e stop ]; do
                curl -s --interface 127.0.0.7 \(urls[1])/v3/kv/put \
                    -d '{"key":"\(key)","value":"\(value)"}'
                curl -s --interface 127.0.0.8 \(urls[2])/v2/keys/app/config/a
                sleep 0.2
            done
            """, name: "load")
        defer {
            try? kvctl.write("", to: "stop")
            _ = load.wait(atMost: .seconds(30))
        }
        let rows = [
            #"Calls on keys at m1, m2, m3\."#, #"127\.0\.0\.7 +[1-9]\d* +[\d.]+kB"#,
            #"127\.0\.0\.8 +[1-9]\d* +0B +0B"#, #"/app/config/ +v2 +[1-9]"#,
            #"/registry/events/ +v3 +[1-9]\d* +[\d.]+kB +\S+ +1 +\d+ +127\.0\.0\.7"#,
            #"/registry/events/x +v3"#, #"LARGEST KEY.*\n/big/1 +v3 +1\.0MB"#,
        ]
        var shown = ""
        try waitUntil("all rows in\n\(shown)") {
            shown = try kvctl.run("kvctl top -e \(urls[0])").output
            return try rows.allSatisfy { try shown.contains(Regex($0)) }
        }
        try waitUntil("the warning") {
            try kvctl.run("kvctl status").output.contains(
                /its quota in .*; \/registry\/events\/ grows/)
        }
    }

    /// The file is larger than a log segment, so only it reaches the limit.
    @Test func aFullAuditLogKeepsNoPartOfALine() throws {
        let place = try TemporaryDirectory()
        let (log, size) = (place.path("audit.log"), 200 << 20)
        try Invocation(["truncate", "-s", "\(size)", log]).output()
        let cluster = try KvdCluster(size: 1, extra: ["--audit-log", log]).started()
        let member = try #require(cluster.members[0])
        let used = try waitFor("the line of the first write") {
            (try FileManager.default.attributesOfItem(atPath: log)[.size] as? Int)
                .flatMap { $0 > size ? $0 : nil }
        }
        try Invocation(["prlimit", "--pid", "\(member.processID)", "--fsize=\(used + 10)"]).output()
        _ = try cluster.client(0).request("PUT", "/v2/keys/a", form: "value=1")
        try member.waitForLog("File too large")
        try FileManager.default.moveItem(atPath: log, toPath: log + ".1")
        try waitUntil("the line") {
            (try? String(contentsOfFile: log, encoding: .utf8))?.hasSuffix("\n") == true
        }
        #expect(try String(contentsOfFile: log, encoding: .utf8).hasPrefix("{"))
    }

    /// The first backup is too large for the socket's buffers, so it blocks the second.
    @Test func theAuditLogTellsARefusedBackup() throws {
        let place = try TemporaryDirectory()
        let log = place.path("audit.log")
        let cluster = try KvdCluster(size: 1, extra: ["--audit-log", log]).started()
        let client = try cluster.client(0)
        var random = SplitMix64(seed: 1)
        let value = (0..<50_000).map { _ in String(random.next(), radix: 36) }.joined()
        for key in 0..<40 {
            _ = try client.request("PUT", "/v2/keys/\(key)", form: "value=\(value)")
        }
        try client.send("GET", "/v2/admin/backup")
        try #require(try client.head().status == 200)
        try #require(try cluster.client(0).request("GET", "/v2/admin/backup").status == 503)
        try waitUntil("both lines") {
            let lines = try String(contentsOfFile: log, encoding: .utf8).split(separator: "\n")
            return lines.filter { $0.contains("backup") }.map { $0.contains("status 503") } == [
                false, true,
            ]
        }
        withExtendedLifetime(client) {}
    }

    @Test func theAuditLogTellsWhoChangedWhatAndWhoWasRefused() throws {
        let place = try TemporaryDirectory()
        let log = place.path("audit.log")
        let (cluster, kvctl) = try KvctlSession.started(
            extra: KvctlSession.calm + ["--audit-log", log, "--bcrypt-cost", "4"])
        let url = "http://127.0.0.1:\(cluster.clientPorts[0])"
        _ = try kvctl.run(
            """
            export ETCDCTL_API=3 KVCTL_API=3
            etcdctl member add early --learner --peer-urls http://127.0.0.1:1
            etcdctl user add root:sesame; etcdctl user add ann:sesame
            etcdctl user grant-role root root; etcdctl auth enable
            kvctl -u root:sesame set /a hunter2; kvctl -u root:sesame mk /a hunter2
            kvctl -u root:sesame rm /a
            for user in root ann; do etcdctl --user $user:sesame snapshot save $user.db; done
            kvctl -u root:sesame --api 2 member add late http://127.0.0.1:2
            kvctl -u ann:sesame set /b hunter2; kvctl -u ann:sesame get /c
            kvctl -u ann:wrong-sesame get /c; timeout 5 kvctl -u ann:sesame watch /w
            curl \(url)/v2/auth/users/x -X PUT -d value=hunter2 -u mallory:sesame
            curl '\(url)/v2/keys/queue?value=hunter2' -X POST -u root:sesame
            """)
        try kvctl.expect("kvctl top", "", status: 1, errors: "root")
        try kvctl.expect("kvctl top -u ann:sesame", "", status: 1, errors: "root")
        let top = try kvctl.run("kvctl top -u root:sesame").output
        #expect(top.contains("user:root"), "\(top)")
        cluster.members[0]?.stop(SIGTERM)
        let text = try String(contentsOfFile: log, encoding: .utf8)
        #expect(!text.contains("sesame") && !text.contains("hunter2") && !text.contains("$2"))
        let lines = try text.split(separator: "\n").map { line in
            let fields = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
            #expect(fields?["address"] as? String == "127.0.0.1")
            return ["user", "action", "key", "target", "deleted", "result"]
                .compactMap { fields?[$0].map { "\($0)" } }.joined(separator: " ")
        }
        for line in [
            "UserAdd ann ok", "AuthEnable ok", "root Put /a ok", "root DeleteRange /a 1 ok",
            "ann Put /b refused", "ann Range /c refused", "ann Authenticate refused",
            "root Snapshot ok", "ann Snapshot refused",
            "mallory put /v2/auth/users/x refused", "ann get /v2/admin/top refused",
        ] {
            #expect(lines.count { $0 == line } == 1, "\(line) in\n\(text)")
        }
        let added = text.matches(of: /"member":"\w+","peerURLs":\["http:..127.0.0.1:(\d)"\]/)
        #expect(added.map(\.1) == ["1", "2"], "\(text)")
        #expect(lines.contains("ann Watch /w refused"), "\(text)")
        #expect(lines.contains { $0.contains(/post \/queue\/\d+ ok/) }, "\(text)")
    }
}
