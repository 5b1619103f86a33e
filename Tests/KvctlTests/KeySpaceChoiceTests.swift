import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The API that `kvctl` and `etcdctl` use if the user names none.
@Suite(.serialized) struct KeySpaceChoiceTests {
    private static let flags = KvctlSession.calm + ["--bcrypt-cost=4"]
    private static let servers = [ProcessSupport.executable("kvd"), ExternalPrograms.etcd]
        .compactMap(\.self)
    /// etcdctl 2's default of one second is too short on a busy test machine.
    private static let etcdctl2 = "etcdctl --timeout 1m --total-timeout 1m"

    private func withSession(
        _ server: URL = ProcessSupport.executable("kvd"), _ extra: [String] = [],
        _ body: (KvctlSession) throws -> Void
    ) throws {
        // A line that both versions take cannot have etcdctl 2's --timeout.
        for attempt in 1...3 {
            let cluster = try KvdCluster(size: 1, extra: Self.flags + extra, executable: server)
            var session = try KvctlSession(cluster.started())
            session.throwsAtTimeout = attempt < 3
            do {
                return try withExtendedLifetime(cluster) { try body(session) }
            } catch {
                // The error can be that of an outer session.
                guard error is KvctlSession.TimedOut, attempt < 3 else { throw error }
            }
        }
    }

    @Test(arguments: servers) func theDataDecide(_ server: URL) throws {
        try withSession(server, ["--enable-v2"]) { session in
            try session.expect("etcdctl get k", "", status: 4, errors: "Key not found (/k)")
            let onlyV3 = try session.run(
                "etcdctl put k 3; etcdctl get k; kvctl set j 4; kvctl get j; "
                    + "etcdctl member list | grep -c ', started, '")
            #expect(onlyV3.output == "OK\nk\n3\n4\n1\n" && onlyV3.errors == "")
            try session.expect("ETCDCTL_USERNAME=a:b etcdctl get k", "", status: 4)
            try session.expect("kvctl set /_own/k 2 --api 2; etcdctl get /_own/k", "2\n")
            try session.expect("kvctl get /_own/k; kvctl get k", "2\n3\n")
            try session.expect("kvctl mkdir /d; kvctl set k 2", "", errors: "uses v2")
            try session.expect("etcdctl get k", "2\n", errors: "uses v2. ETCDCTL_API=3")
            try session.expect("etcdctl --command-timeout 1m get k", "k\n3\n")
        }
    }

    @Test func aLineThatOnlyOneVersionCanRunSelectsIt() throws {
        try withSession { session in
            let named = "etcdctl --endpoints localhost:${ETCDCTL_ENDPOINTS##*:}"
            try session.expect("\(named) put k 3; \(named) get k", "OK\nk\n3\n")
            let v2 = "\(Self.etcdctl2) --no-sync"
            try session.expect("\(v2) set lease 2; \(v2) get lease", "2\n2\n")
        }
    }

    @Test(arguments: servers) func anEmptyClusterWithoutV2UsesV3(_ server: URL) throws {
        let cluster = try KvdCluster(size: 1, extra: ["--enable-v2=false"], executable: server)
        defer { withExtendedLifetime(cluster) {} }
        try cluster.startAll()
        let session = try KvctlSession(cluster)
        try waitUntil("the member") { try session.run("etcdctl endpoint health").status == 0 }
        try session.expect("etcdctl get k && kvctl set k 3 && etcdctl get k", "k\n3\n")
    }

    @Test func aScriptForV2StartsOnAnEmptyCluster() throws {
        try withSession { session in
            let result = try session.run(
                """
                etcdctl user add root:pw; etcdctl auth enable; kvctl -u root:pw set /a 1
                kvctl -u root:pw role remove guest; kvctl -u root:pw get /a
                """)
            #expect(result.output == "User root created\nAuthentication Enabled\n1\n")
            #expect(result.errors == "")
            try session.expect("etcdctl get /a", "", status: 4, errors: "110")
            try session.expect(
                "etcdctl user grant-role root root --user root:pw", "", status: 1,
                errors: "Set ETCDCTL_API=3")
            try session.expect("etcdctl --user root:pw put k v", "OK\n", errors: "no auth")
        }
    }

    @Test(arguments: servers) func authProtectsTheKeysOfV3(_ server: URL) throws {
        try withSession(server, ["--enable-v2"]) { session in
            try session.expect(
                "etcdctl put k v; etcdctl user add root:pw; etcdctl auth enable",
                "OK\nUser root created\nAuthentication Enabled\n")
            try session.expect("etcdctl get k", "", status: 1, errors: "user name is empty")
            try session.expect(
                "export ETCDCTL_USER=root:pw; etcdctl get k; kvctl get k", "k\nv\nv\n")
            try session.expect(
                "ETCDCTL_USER=root:pw kvctl backup file --curl 2>&1 | grep -c root", "1\n")
        }
    }

    @Test func theUsersOfV3CountBeforeItsFirstKey() throws {
        try withSession { session in
            try session.expect(
                "kvctl user add root:pw --api 3; kvctl auth enable; kvctl auth status --api 3",
                "auth is on\n")
        }
    }

    @Test(arguments: [
        ("kvctl auth enable", []), ("\(etcdctl2) auth enable", []),
        ("etcdctl auth enable --command-timeout 1m", []),
        ("kvctl auth enable", ["--enable-grpc-gateway=false"]),
    ])
    func authFailsWhileKeysStayOpen(_ command: String, _ flags: [String]) throws {
        let (cluster, session) = try KvctlSession.started(extra: Self.flags)
        try session.expect(
            "for v in 2 3; do kvctl set k v --api $v; kvctl user add root:pw --api $v; done", "")
        if !flags.isEmpty {
            try cluster.restart(0, adding: flags)
        }
        try withExtendedLifetime(cluster) {
            try session.expect(command, "", status: 1, errors: "need no password")
        }
    }

    @Test func authFailsIfALockHasOpenedV2() throws {
        try withSession { session in
            try session.expect("etcdctl put k v && kvctl lock l -- true", "OK\n")
            try session.expect(
                "kvctl user add root:pw; kvctl auth enable", "", status: 1,
                errors: "need no password")
        }
    }

    @Test func aWatchOfAnEmptyClusterFollowsTheFirstWrite() throws {
        let (cluster, session) = try KvctlSession.started()
        let watch = try session.start("exec etcdctl watch k", name: "watch")
        defer { watch.stop() }
        try waitUntil("the watch") {
            try cluster.client(0).request("GET", "/v2/stats/store").text.contains(#""watchers":1"#)
        }
        try session.expect("etcdctl put k 1; etcdctl put k 2", "OK\nOK\n")
        try waitUntil("both events") { session.read("watch.out") == "PUT\nk\n1\nPUT\nk\n2\n" }
        #expect(session.read("watch.err") == "")
    }

    @Test func aMirrorFollowsItsSourceUnlessItPrunes() throws {
        try withSession { source in
            try withSession { target in
                try source.expect("etcdctl put k v", "OK\n")
                try target.expect("etcdctl put own v", "OK\n")
                let mirror = "kvctl mirror --from \(source.endpoints) --once"
                try target.expect("\(mirror); \(mirror) --prune; kvctl ls", "k\nown\n")
                for more in ["", "--hidden /_x"] {
                    try source.expect(
                        "kvctl mirror --to \(target.endpoints) --once --prune \(more)", "",
                        status: 2, errors: "add --api 3")
                }
            }
        }
    }

    @Test func bothProgramsTakeTheCertificatesOfEtcdctl3() throws {
        let cluster = try KvdCluster(size: 1, extra: KvctlSession.calm)
        let session = try KvctlSession(cluster)
        try session.expect(
            """
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key \
            -out cert -subj /CN=m -addext subjectAltName=IP:127.0.0.1
            """, "")
        let (address, certificate) = (
            "127.0.0.1:\(cluster.clientPorts[0])", session.folder.path("cert")
        )
        try cluster.start(
            0,
            adding: [
                "--listen-client-urls", "https://\(address)", "--advertise-client-urls",
                "https://\(address)", "--cert-file", certificate, "--key-file",
                session.folder.path("key"), "--trusted-ca-file", certificate, "--client-cert-auth",
            ])
        let flags = "-e \(address) --cacert cert --cert cert --key key"
        try waitUntil("the member") {
            try session.run("kvctl \(flags) set k 3 --api 3").status == 0
        }
        try session.expect(
            """
            export ETCDCTL_ENDPOINTS=\(address) ETCDCTL_CACERT=cert ETCDCTL_CERT=cert
            kvctl get k || { export ETCDCTL_KEY=key; kvctl get k; etcdctl get k; }
            """, "3\nk\n3\n")
        // The variables do not concern an endpoint without TLS.
        try session.expect(
            "ETCDCTL_CACERT=none kvctl get k -e http://127.0.0.1:\(try FreePorts.take(1)[0])", "",
            status: 1, errors: "refused")
        withExtendedLifetime(cluster) {}
    }
}
