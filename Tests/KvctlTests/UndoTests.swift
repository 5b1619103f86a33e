import Foundation
import ProcessSupport
import TestSupport
import Testing

/// `kvctl history` and `kvctl undo`.
@Suite struct UndoTests {
    /// Returns the revision or index of a key's last change.
    private func number(_ key: String, _ kvctl: KvctlSession, _ api: Int) throws -> Int {
        let line = "kvctl ls -l --api \(api) \(key) | awk 'END {print $1}'"
        return try #require(Int(try kvctl.run(line).output.dropLast()))
    }

    @Test(arguments: [2, 3]) func aRemovedDirectoryComesBackAndGoesAgain(_ api: Int) throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        let use = "export KVCTL_API=\(api);"
        let list =
            "\(use) for k in /app/{a,d/b,new}; do v=$(kvctl get $k 2>&1) && echo $k=$v; done; true"
        try kvctl.expect(
            "\(use) kvctl set /app/a 0; kvctl set /app/d/b 2; kvctl set /apple 1; "
                + "kvctl set /app/a 1",
            "")
        let good = try number("/app/a", kvctl, api)
        try kvctl.expect(
            "\(use) kvctl rm -r /app; kvctl set /app/a 9; kvctl set /app/new 3; kvctl set /apple 2",
            "")
        let undo = "\(use) kvctl undo /app --to \(good)"
        let refused = try kvctl.run("\(undo) </dev/null")
        #expect(refused.status == 1 && refused.errors.contains("nothing is changed"))
        #expect(refused.output.hasPrefix("revert   /app/a\nrestore  /app/d/b\nkeep     /app/new\n"))
        let done = try kvctl.run("echo y | (\(undo))")
        #expect(done.status == 0, "\(done.errors)")
        try kvctl.expect(list, "/app/a=1\n/app/d/b=2\n/app/new=3\n")
        try kvctl.expect("\(use) kvctl get /apple", "2\n")
        let back = try #require(done.output.firstMatch(of: /To take this back: (.*)/)).1
        #expect(try kvctl.run("\(back) --yes").status == 0)
        try kvctl.expect(list, "/app/a=9\n/app/new=3\n")
        try kvctl.expect(
            "\(use) kvctl history /app/a | awk 'NR > 1 && $2 ~ /^<?20.*Z$/ {print $4}' | xargs",
            "0 1 - 9 1 9\n")
    }

    /// The versions come in one response, which takes longer than the silence that ends a history.
    @Test func aDeletedKeyHasItsHistoryOnASlowLink() throws {
        let (cluster, kvctl) = try KvctlSession.started()
        let link = try PeerProxy(delay: .zero, bytesPerSecond: 100_000)
        defer { withExtendedLifetime(cluster) { link.stop() } }
        let port = try link.listen(for: 0, at: cluster.clientPorts[0])
        try kvctl.expect(
            """
            export KVCTL_API=3; for n in 1 2 3; do kvctl set /a "$(printf %0110000d $n)"; done
            kvctl rm /a; export ETCDCTL_ENDPOINTS=http://127.0.0.1:\(port)
            kvctl history /a | awk 'NR > 1 {print $3}' | xargs
            """, "put put put delete\n")
    }

    @Test(arguments: [2, 3]) func aKeyThatChangesMeanwhileIsKept(_ api: Int) throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        let use = "export KVCTL_API=\(api);"
        try kvctl.expect("\(use) kvctl set /app/a 1; kvctl set /app/b 1", "")
        let good = try number("/app/b", kvctl, api)
        let result = try kvctl.run(
            """
            \(use) kvctl set /app/a 2; kvctl set /app/b 2
            (until grep -qs 'Back to' plan; do sleep 0.02; done; kvctl set /app/b 3; echo y) |
                kvctl undo /app --to \(good) >plan
            """)
        #expect(result.status == 1 && result.errors.contains("/app/b has changed in the meantime"))
        try kvctl.expect("\(use) kvctl get /app/a; kvctl get /app/b", "1\n3\n")
    }

    @Test func leasesTimesAndCompactions() throws {
        let (cluster, kvctl) = try KvctlSession.started(extra: MemberSetup.fastTiming)
        let use = "export KVCTL_API=3 ETCDCTL_API=3;"
        let lease = "$(kvctl get /app/lock -o json | grep -o '[0-9a-f]\\{16\\}')"
        try kvctl.expect(
            """
            \(use) kvctl set /app/lock me --ttl 900; kvctl set /app/held me --ttl 900
            kvctl set /app/a 1; kvctl history /app/a >/dev/null; date -u +%FT%T.%NZ >moment
            etcdctl lease revoke \(lease) >/dev/null; kvctl rm -r /app
            """, "")
        // The times are still known after a restart.
        cluster.members[0]?.stop(SIGTERM)
        try cluster.startAndWait(0)
        let plan = "restore  /app/a\nrestore  /app/held\n"
        let undo = "\(use) kvctl undo /app"
        try kvctl.expect(
            "\(undo) --to $(cat moment) --dry-run | head -3", plan + "skip     /app/lock\n")
        try kvctl.expect("\(undo) --to '1 hour ago'", "", status: 1, errors: "its times begin at")
        try kvctl.expect("\(undo) --to 99", "", status: 1, errors: "only at revision 6")
        try kvctl.expect("\(undo) --to yesterday", "", status: 2, errors: "is invalid")
        try kvctl.expect(
            "\(use) etcdctl compact 6 >/dev/null; \(undo) --to 4", "", status: 1, errors: "--from")
        try kvctl.expect(
            "\(undo) --to 4 --from \(cluster.folder.path("m1.etcd")) --revive 60 -y | sed -n 1,3p",
            plan + "revive   /app/lock\n")
        try kvctl.expect(
            "\(use) kvctl ls -l /app | awk 'NR > 1 {print $4, ($2 + 0 > 60), ($2 + 0 > 0)}'",
            "/app/a 0 0\n/app/held 1 1\n/app/lock 0 1\n")
    }

    /// After a stall, the time is later than both writes, and nothing differs.
    @Test(arguments: [2, 3]) func anUndoToARelativeTimeCanBeRepeated(_ api: Int) throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        try kvctl.expect(
            """
            export KVCTL_API=\(api)
            for try in $(seq 10); do
                kvctl set /app/a 1; sleep 4; kvctl set /app/a 2
                kvctl undo /app --to '2s ago' -y >plan 2>said; grep -q 'to repeat' said && break
            done
            kvctl set /app/a 3; eval "$(sed -n 's/.*interruption: //p' said) -y" >plan
            kvctl get /app/a
            """, "1\n")
    }

    @Test func aDirectoryOlderThanTheHistoryNeedsTheLog() throws {
        let (cluster, kvctl) = try KvctlSession.started(
            extra: KvctlSession.calm + ["--history-events", "2"])
        try kvctl.expect("for k in a b c d; do kvctl set /app/$k $k; done", "")
        let good = try number("/app/d", kvctl, 2)
        let undo = "kvctl undo /app --api 2 --to \(good) --yes"
        try kvctl.expect("kvctl rm -r /app; \(undo)", "", status: 1, errors: "Add --from")
        try kvctl.expect(
            "\(undo) --from \(cluster.folder.path("m1.etcd")) >/dev/null && kvctl ls /app | xargs",
            "/app/a /app/b /app/c /app/d\n")
    }

    @Test func anUndoThatMatchesNothingFailsAndNamesTheOptions() throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        try kvctl.expect("kvctl set --api 3 app:1 1; kvctl rm app:1", "")
        try kvctl.expect("kvctl undo app: --to 2", "", status: 1, errors: "--prefix")
        try kvctl.expect("kvctl undo /conf --to 2", "", status: 1, errors: "--api 2")
        try kvctl.expect(
            "kvctl undo app:1 --to '2200-01-01 00:00'", "", status: 1, errors: "future")
        try kvctl.expect("kvctl undo app: --prefix --to 2 -y >said; kvctl get app:1", "1\n")
    }

    @Test func theWayBackHasTheConnectionButNoPassword() throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        let files = try TestAuthority("ca", in: kvctl.folder.path("ca")).issue("client")
        let said = try kvctl.run(
            """
            for n in 1 2; do kvctl set --api 3 /a $n; done
            kvctl undo /a --to 2 -y -u ann:sesame --cert \(files.certificate) --key \(files.key)
            """
        ).output
        let options = "--cert-file \(files.certificate) --key-file \(files.key) --user ann\n"
        #expect(said.contains("--to 3 --prune -e \(kvctl.endpoints) \(options)"), "\(said)")
    }

    @Test func bytesOfV2ComeBackExactlyOrNotAtAll() throws {
        let write = "/app/a?value=%E9%26%2B"
        let (cluster, kvctl) = try KvctlSession.started()
        func put(_ target: String) throws -> Int {
            try cluster.client(0).request("PUT", "/v2/keys\(target)").status
        }
        for target in [write, "/app/%E7?value=%E7", "/app/mark?value=%EF%BF%BD%5Cufffd"] {
            #expect(try put(target) == 201)
        }
        let good = try number("/app/mark", kvctl, 2)
        // The API returns the same text for both values.
        #expect(try put(write.replacing("=%E9", with: "=%E8")) == 200)
        try kvctl.expect(
            "kvctl rm /app/mark; kvctl undo /app/mark --to \(good) -y >said; kvctl get /app/mark",
            "\u{FFFD}\\ufffd\n")
        let undo = "kvctl undo /app --to \(good) --prune -y >said"
        try kvctl.expect(undo, "", status: 1, errors: "Add --from")
        try kvctl.expect(
            "\(undo) --from \(cluster.folder.path("m1.etcd")) && tail -1 said", "Changed 1 of 1.\n")
        #expect(try put(write + "&prevValue=%E9%26%2B") == 200)
        try kvctl.expect(
            "kvctl rm -r /app; \(undo) --from \(cluster.folder.path("m1.etcd"))", "", status: 1,
            errors: "Write /v2/keys/app/%E7 with curl")
    }

    @Test(arguments: [2, 3]) func aChangedLeaseOrTTLIsReverted(_ api: Int) throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        let use = "export KVCTL_API=\(api);"
        try kvctl.expect(
            "\(use) kvctl set /k/a 1; for k in b c; do kvctl set /k/$k 1 --ttl 9000; done", "")
        let good = try number("/k/c", kvctl, api)
        try kvctl.expect(
            """
            \(use) kvctl set /k/b 1; for k in a c; do kvctl set /k/$k 1 --ttl 900; done
            kvctl undo /k --to \(good) -y >said
            kvctl ls -l /k | awk 'NR > 1 {print ($2 + 0 > 0) + ($2 + 0 > 900)}' | xargs
            """, "0 2 2\n")
    }

    @Test(arguments: [2, 3]) func valuesAtTheRequestLimitComeBack(_ api: Int) throws {
        let (cluster, kvctl) = try KvctlSession.started(
            extra: KvctlSession.calm + [
                "--max-request-bytes=2000", "--max-txn-ops=2", "--compatibility=etcd2",
            ])
        let use = "export KVCTL_API=\(api);"
        try kvctl.expect("\(use) for k in a c d e; do kvctl set /k/$k 1; done", "")
        let largest = try (1900...2000).reversed().first { count in
            let value = String(repeating: "{", count: count)
            let json = #"{"key":"L2svYg==","value":"\#(Data(value.utf8).base64EncodedString())"}"#
            let (method, path, body) =
                api == 2 ? ("PUT", "/v2/keys/k/b", "value=\(value)") : ("POST", "/v3/kv/put", json)
            return try cluster.client(0).request(method, path, form: body).status < 300
        }
        let good = try number("/k/b", kvctl, api)
        try kvctl.expect(
            "\(use) kvctl rm -r /k; kvctl undo /k --to \(good) -y >said && kvctl get /k/b | wc -c",
            "\(try #require(largest) + 1)\n")
    }

    @Test func keysAndDirectoriesOfV2ChangePlaces() throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        try kvctl.expect("kvctl mkdir /k/t; kvctl set /k/d/e/x 2; kvctl set /k/a 1", "")
        let undo = "kvctl undo /k --to \(try number("/k/a", kvctl, 2)) -y >said"
        try kvctl.expect(
            """
            kvctl rm /k/a; kvctl set /k/a/b/c 3; kvctl rm -r /k/d; kvctl set /k/d/e 4
            kvctl updatedir /k/t --ttl 900; \(undo); kvctl get /k/d/e
            """, "4\n", errors: "/k/a has become a directory. --prune")
        try kvctl.expect("\(undo) --prune && kvctl get /k/a && kvctl get /k/d/e/x", "1\n2\n")
        #expect(try !cluster.client(0).request("GET", "/v2/keys/k/t").text.contains("ttl"))
        try kvctl.expect(
            "$(sed -n 's/To take this back://p' said) -y >again "
                + "&& kvctl get /k/a/b/c && kvctl get /k/d/e",
            "3\n4\n")
    }

    @Test func aDirectoryGetsNoTTLThatEndsKeptKeys() throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        try kvctl.expect("kvctl mkdir /d --ttl 900; kvctl set /a 1", "")
        try kvctl.expect(
            """
            kvctl updatedir /d; kvctl set /d/new 1
            kvctl undo /d --to \(try number("/a", kvctl, 2)) -y >said
            """, "", status: 1, errors: "/d would expire with the keys")
    }

    @Test func aKeptKeyThatEndsBeforeItsDirectoryIsNoObstacle() throws {
        let (cluster, kvctl) = try KvctlSession.started()
        defer { withExtendedLifetime(cluster) {} }
        try kvctl.expect("kvctl mkdir /d --ttl 900; kvctl set /d/a 1", "")
        try kvctl.expect(
            """
            kvctl updatedir /d --ttl 1800; kvctl set /d/lock 1 --ttl 300; kvctl rm /d/a
            kvctl undo /d --to \(try number("/d/a", kvctl, 2)) -y >said && kvctl get /d/a
            """, "1\n")
    }

    @Test func v2IsExactOrRefused() throws {
        let (cluster, kvctl) = try KvctlSession.started()
        try kvctl.expect(
            """
            kvctl mkdir /t --ttl 900; kvctl set /t/lock 1; kvctl set /r 1 --ttl 900
            kvctl set /o/k 1
            """, "")
        let undo = "kvctl undo --api 2 --to \(try number("/o/k", kvctl, 2)) --prune -y >said"
        try kvctl.expect("kvctl set /o/k 2; \(undo) ./o/. && kvctl get /o/k", "1\n")

        _ = try cluster.client(0).request("PUT", "/v2/keys/r?refresh=true&ttl=500&prevExist=true")
        try kvctl.expect("\(undo) /r", "", status: 1, errors: "it was refreshed")

        try kvctl.expect("kvctl rm -r /t", "")
        for source in ["", "--from \(cluster.setups[0].dataDirectory)"] {
            try kvctl.expect("\(undo) /t/lock \(source)", "", status: 1, errors: "had a TTL")
        }
        try kvctl.expect(
            """
            kvctl backup v2 2>said; kvctl set --api 3 k 1
            kvctl undo --api 3 k --from v2 --prune -y
            """, "", status: 1, errors: "has no v3 data")
        try kvctl.expect(
            """
            kvctl set --api 3 k 1; ETCDCTL_API=3 etcdctl snapshot save s.db >said 2>&1
            kvctl undo --api 2 /o --from s.db --prune -y
            """, "", status: 1, errors: "has no v2 keys")
    }

    @Test func aTimeWithoutAZoneIsLocalAndNeverAmbiguous() throws {
        let kvctl = try KvctlSession(KvdCluster(size: 1))
        let undo = "TZ=CET-1CEST,M3.5.0,M10.5.0/3 kvctl undo /a --api 3 --from none --to"
        for (text, meaning) in [
            "2020-07-01 12:00:00.498023": "is 2020-07-01T10:00:00Z",
            "2020-10-25 02:30:00 CET": "is 2020-10-25T01:30:00Z",
            "2020-10-25 02:30:00": "is invalid", "2020-03-29 02:30:00": "is invalid",
        ] {
            #expect(try kvctl.run("\(undo) '\(text)'").errors.contains(meaning), "\(text)")
        }
    }
}
