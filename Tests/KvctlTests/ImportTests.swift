import ProcessSupport
import TestSupport
import Testing

/// `export` and `import` against a member.
@Suite(.serialized) struct ImportTests {
    private let cluster: KvdCluster
    private let kvctl: KvctlSession

    init() throws {
        (cluster, kvctl) = try KvctlSession.started(
            extra: KvctlSession.calm + ["--max-request-bytes", "4096"])
    }

    private func file(_ pairs: String...) throws {
        let lines = pairs.map { $0.split(separator: "=") }.map {
            #"{"key":"\#($0[0])","value":"\#($0[1])"}"#
        }
        try kvctl.write(lines.joined(separator: "\n"), to: "file")
    }

    @Test func takesPipesAndComparesBytes() throws {
        try file("/n=\u{E9}")
        try kvctl.expect("kvctl import <(cat file)", "", errors: "1 made")
        try file("/n=e\u{301}", "/\u{E9}=1", "/e\u{301}=2")
        try kvctl.expect(
            "kvctl import file; kvctl get /n", "e\u{301}\n", errors: "2 made, 1 changed")
        try kvctl.expect("kvctl import /dev/zero", "", status: 1, errors: "more than 256 MiB")
        try kvctl.expect("kvctl set /n </dev/zero", "", status: 1, errors: "more than 128 MiB")
    }

    @Test func aDryRunFindsWhatARunWould() throws {
        try kvctl.expect("kvctl set /app/color green", "")
        for (key, cause) in [
            ("/app", "is a directory"), ("/app/color/x", "is a key"), ("/new/a/x", "is a key"),
            ("/new", "is a directory"),
        ] {
            try file("/new/a=1", "\(key)=2")
            for flag in ["--dry-run", ""] {
                try kvctl.expect("kvctl import \(flag) file || kvctl ls", "/app/\n", errors: cause)
            }
        }
        try file("/new/a=1", "/new/b=" + String(repeating: "x", count: 5000))
        try kvctl.expect(
            "kvctl import --dry-run file || kvctl ls", "/app/\n", errors: "line 2: /new/b")
        try kvctl.expect(
            "kvctl import file", "", status: 1,
            errors: "1 of 2 writes are done, including all before line 2")
        try file("/new/c=1")
        try kvctl.expect(
            """
            kvctl user add root:pw; kvctl auth enable; printf '\\xef\\xbb\\xbfpw\\r\\n' >secret
            kvctl -u root --password-file secret role revoke guest --write '/*'
            kvctl import --dry-run file || kvctl import --dry-run file -u root <secret
            """, "make  /new/c\n", errors: "line 1: /new/c: 110")
    }

    @Test func expirationsStayAsTheyWere() throws {
        try kvctl.expect(
            "kvctl mkdir /d --ttl 900; kvctl set /d/k v; kvctl export /d >file; kvctl rm -r /d", "")
        let past = #"sed 's/"expiration":"[0-9]*/"expiration":"2001/' file | kvctl import"#
        try kvctl.expect("\(past); kvctl ls", "", errors: "2 expired")
        for line in ["kvctl import file", "\(past) --restart-ttls"] {
            try kvctl.expect(
                "\(line); kvctl ls -l | grep -cE ' [89][0-9]{2}s .*/d/'; kvctl rm -r /d/k", "1\n")
        }
    }

    @Test func aDeepKeyIsExported() throws {
        let key = String(repeating: "/a", count: 1000)
        try kvctl.expect("kvctl set \(key) 1; kvctl export", #"{"key":"\#(key)","value":"1"}\#n"#)
        try kvctl.expect(
            "kvctl tree -o json | grep -c value; kvctl tree | tail -1",
            "1\n1 key, 999 directories\n")
    }
}
