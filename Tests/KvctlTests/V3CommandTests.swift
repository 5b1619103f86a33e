import ProcessSupport
import TestSupport
import Testing

/// kvctl's own commands on the keys and users of v3.
@Suite(.serialized) struct V3CommandTests {
    private let cluster: KvdCluster
    private let kvctl: KvctlSession

    init() throws {
        (cluster, kvctl) = try KvctlSession.started(
            extra: KvctlSession.calm + ["--bcrypt-cost", "4"])
    }

    private func expect(
        _ line: String, _ output: String, status: Int32 = 0, errors: String = "",
        _ location: SourceLocation = #_sourceLocation
    ) throws {
        try kvctl.expect(
            "export KVCTL_API=3; \(line)", output, status: status, errors: errors, location)
    }

    @Test func readsAndWritesKeys() throws {
        try expect(
            "for k in /a /a-b /a/x/1 /a/x/2 /a/y plain; do kvctl mk $k v; done; kvctl ls",
            "/a\n/a-b\n/a/\nplain\n")
        try expect("kvctl ls /a; kvctl find '?' /a/x", "/a\n/a/x/\n/a/y\n/a/x/1\n/a/x/2\n")
        try expect(
            "kvctl tree /a/", "/a/\n├── x/\n│   ├── 1\n│   └── 2\n└── y\n\n3 keys, 1 directory\n")
        try expect(
            "kvctl mk /a w || kvctl set /a w --if-value x || kvctl update /b w", "", status: 1,
            errors: "not found")
        try expect(
            "kvctl set /a w --if-index 2 --ttl 900; EDITOR='sed -i s/w/e/' kvctl edit /a; "
                + "kvctl ls -l | grep -c s..1",
            "1\n")
        try expect(
            "kvctl rm /a/x || kvctl rm -r /a; kvctl ls -r", "/a-b\nplain\n", errors: "-r removes")
        try expect("kvctl watch -r /a --after 2 --once", "4  put  /a/x/1  v\n")
        try expect("kvctl mkdir /d", "", status: 2)
    }

    @Test func aMissingKeyPointsToTheOtherAPI() throws {
        try expect("kvctl set /three 3; kvctl ls --api 2", "", errors: "v3 API has keys")
        try expect("kvctl get /three --api 2", "", status: 1, errors: "Add --api 3")
        try expect("kvctl set /two 2 --api 2; kvctl get /two", "", status: 1, errors: "Add --api 2")
        #expect(try !kvctl.run("kvctl get /none").errors.contains("Add --api"))
    }

    @Test func anExportKeepsBytesAndLeases() throws {
        try kvctl.write(
            (0..<600).map { #"{"key":"/many/\#($0 % 2)/\#($0)","value":""}"# }.joined(), to: "many")
        try expect(
            "kvctl import many; kvctl ls /many; kvctl export | wc -l", "/many/0/\n/many/1/\n600\n")
        try expect(
            #"""
            printf '\xff\0' | kvctl set /b --ttl 900; kvctl export /b >file; kvctl rm /b
            kvctl import --dry-run file; kvctl ls /b; kvctl import file
            kvctl get /b | od -An -tx1; kvctl export /b | grep -c '"ttl":[89]'
            """#, "make  /b\n ff 00 0a\n1\n")
    }

    @Test func managesUsersAndShowsNoPassword() throws {
        try expect(
            """
            kvctl user add root:secret; kvctl user add app:pw; kvctl role add app
            kvctl role grant app --read '/app/*'; kvctl role grant app --write '/app/*'
            kvctl user grant app app; kvctl auth enable; kvctl role list app -u root:secret
            """, "ROLE  READ    WRITE\napp   /app/*  /app/*\n")
        try expect("kvctl -u app:pw set /app/a 1; kvctl -u app:pw ls /app", "/app/a\n")
        try expect(
            "kvctl -u root:secret role revoke app --write '/app/*' --curl 2>&1 | grep -c secret",
            "0\n", status: 1)
        try expect(
            "kvctl -u root:secret user add x:secret --curl 2>&1 | grep -c secret", "0\n", status: 1)
        try kvctl.write(#"{"key":"/app/b","value":""}"#, to: "file")
        try expect(
            "kvctl -u app:pw import --dry-run file", "", status: 1, errors: "permission denied")
    }

    @Test func revokesARightBesideAnotherRangeFromTheSameKey() throws {
        try expect(
            """
            kvctl role add r; kvctl role grant r --read /a --write /a --read '/a*' --write '/a*'
            kvctl role revoke r --write '/a*'; kvctl role list r | tr -s ' '
            """, "ROLE READ WRITE\nr /a,/a* /a\n")
    }

    @Test func aUserWhoCannotReadRemovesADirectorysOwnKey() throws {
        try expect(
            """
            kvctl set /web 1; kvctl set /web/a 1; kvctl set /db 1; kvctl set /db/a 1
            kvctl user add root:pw; kvctl user add w:pw; kvctl role add w; kvctl user grant w w
            kvctl role grant w --write '/web*' --write '/db/*'; kvctl auth enable
            kvctl -u w:pw rm -r /web; kvctl -u w:pw rm -r /db; kvctl -u root:pw ls -r
            """, "/db\n")
    }
}
