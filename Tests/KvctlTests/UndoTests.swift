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
        #expect(result.status == 1 && result.errors.contains("/app/b has changed meanwhile"))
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
        try kvctl.expect("\(undo) --to yesterday", "", status: 2, errors: "is no point")
        try kvctl.expect(
            "\(use) etcdctl compact 6 >/dev/null; \(undo) --to 4", "", status: 1, errors: "--from")
        try kvctl.expect(
            "\(undo) --to 4 --from \(cluster.folder.path("m1.etcd")) --revive 60 -y | sed -n 1,3p",
            plan + "revive   /app/lock\n")
        try kvctl.expect(
            "\(use) kvctl ls -l /app | awk 'NR > 1 {print $4, ($2 + 0 > 60), ($2 + 0 > 0)}'",
            "/app/a 0 0\n/app/held 1 1\n/app/lock 0 1\n")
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
}
