import Foundation
import ProcessSupport
import TestSupport
import Testing
import V3Model

extension GRPCClient {
    fileprivate func auth(_ name: String, _ request: some WireMessage = EmptyMessage()) throws {
        let _: HeaderResponse = try call("/etcdserverpb.Auth/\(name)", request)
    }

    @discardableResult
    fileprivate func logIn(_ name: String, _ password: String? = nil) throws -> String {
        let request = AuthenticateRequest(name: name, password: password ?? "\(name)-secret")
        let response: AuthenticateResponse = try call("/etcdserverpb.Auth/Authenticate", request)
        metadata["token"] = response.token
        return response.token
    }

    fileprivate func write(_ key: String) throws {
        let _: PutResponse = try call("/etcdserverpb.KV/Put", PutRequest(key: Array(key.utf8)))
    }

    fileprivate func read(_ key: String, isSerializable: Bool = false) throws {
        let request = RangeRequest(key: Array(key.utf8), serializable: isSerializable)
        let _: RangeResponse = try call("/etcdserverpb.KV/Range", request)
    }

    /// Makes `root`, and `app` with all rights below `/app/`.
    fileprivate func enableAuth() throws {
        for name in ["root", "app"] {
            try auth("UserAdd", AuthUserAddRequest(name: name, password: "\(name)-secret"))
            try auth("RoleAdd", AuthRoleAddRequest(name: name))
            try auth("UserGrantRole", AuthUserGrantRoleRequest(user: name, role: name))
        }
        let range = KeyRange(prefix: Array("/app/".utf8))
        let perm = Permission(permType: .readWrite, key: range.key, rangeEnd: range.end)
        try auth("RoleGrantPermission", AuthRoleGrantPermissionRequest(name: "app", perm: perm))
        try auth("AuthEnable")
    }
}

private func basic(_ credentials: String) -> String {
    "Basic \(Data(credentials.utf8).base64EncodedString())"
}

@Suite struct AuthTests {
    private static let quick = ["--bcrypt-cost", "4"]

    private func start(_ size: Int, _ flags: [String] = []) throws -> (KvdCluster, [GRPCClient]) {
        let cluster = try KvdCluster(size: size)
        for n in 0..<size { try cluster.start(n, adding: Self.quick + flags) }
        try cluster.waitReady()
        return (cluster, try cluster.clientPorts.map { try GRPCClient(port: $0) })
    }

    @Test func everyMemberHonoursATokenUntilThePasswordChanges() throws {
        let (cluster, clients) = try start(3, ["--client-threads", "2"])
        let (root, app, other) = (clients[0], clients[1], clients[2])
        #expect(throws: V3Error.authNotEnabled) { try root.logIn("root") }
        try root.enableAuth()
        #expect(throws: V3Error.userNameEmpty) { try other.write("/app/a") }
        #expect(throws: V3Error.authFailed) { try app.logIn("app", "wrong") }
        #expect(throws: V3Error.authFailed) { try app.logIn("unknown") }
        for _ in 0..<20 {
            other.metadata["token"] = "Bearer " + (try app.logIn("app"))
            try other.read("/app/a", isSerializable: true)
        }
        try other.write("/app/a")
        #expect(throws: V3Error.permissionDenied) { try other.write("/b") }
        #expect(throws: V3Error.permissionDenied) { try other.read("/b") }
        #expect(throws: V3Error.permissionDenied) { try other.auth("UserList") }
        try other.auth("UserGet", AuthUserGetRequest(name: "app"))
        try other.auth("RoleGet", AuthRoleGetRequest(role: "app"))
        #expect(throws: V3Error.permissionDenied) {
            try other.auth("UserGet", AuthUserGetRequest(name: "root"))
        }

        let token = try root.logIn("root")
        try root.auth(
            "UserChangePassword", AuthUserChangePasswordRequest(name: "app", password: "n"))
        #expect(throws: V3Error.self) { try other.write("/app/a") }
        #expect(throws: V3Error.invalidAuthToken) { try other.write("/app/a") }
        try other.logIn("app", "n")
        try other.write("/app/a")

        let wal = cluster.folder.path("m1.etcd/member/wal")
        func isLogged(_ text: some StringProtocol) -> Bool {
            Invocation(["grep", "-rqaF", "--", String(text), wal]).succeeds()
        }
        #expect(isLogged("/app/a") && !isLogged("-secret") && !isLogged(token.prefix(16)))
    }

    @Test func leasesMembersAndMaintenanceCheckTheirUsers() throws {
        let (cluster, _) = try start(1)
        let (root, app) = (try OperatorClient(cluster, 0), try OperatorClient(cluster, 0))
        try root.grpc.enableAuth()
        for method in [
            "Lease/LeaseGrant", "Lease/LeaseTimeToLive", "Lease/LeaseLeases", "Cluster/MemberList",
            "Maintenance/Status", "Maintenance/Alarm",
        ] { #expect(try app.failure(method) == .userNameEmpty, "\(method)") }
        try root.grpc.logIn("root")
        try app.grpc.logIn("app")
        try root.grant(ttl: 600, id: 7)
        #expect(try root.failure("KV/Put", PutRequest(key: [1], lease: 7)) == nil)
        let urls = ["http://127.0.0.1:\(try FreePorts.take(1)[0])"]
        for (method, request) in [
            ("Lease/LeaseRevoke", LeaseRevokeRequest(id: 7)),
            ("Lease/LeaseKeepAlive", LeaseKeepAliveRequest(id: 7)),
            ("Lease/LeaseTimeToLive", LeaseTimeToLiveRequest(id: 7, keys: true)),
            ("Cluster/MemberAdd", MemberAddRequest(peerURLs: urls)),
            ("Cluster/MemberUpdate", MemberUpdateRequest(id: 1, peerURLs: urls)),
            ("Maintenance/Alarm", AlarmRequest(action: .activate, alarm: .noSpace)),
        ] as [(String, any WireMessage)] {
            #expect(try app.failure(method, request) == .permissionDenied, "\(method)")
        }
        for method in [
            "Lease/LeaseLeases", "Cluster/MemberRemove", "Cluster/MemberPromote",
            "Maintenance/Hash",
            "Maintenance/HashKV", "Maintenance/Defragment", "Maintenance/MoveLeader",
            "Maintenance/Downgrade",
        ] { #expect(try app.failure(method) == .permissionDenied, "\(method)") }

        // The member's own revocation needs no user.
        let short = try app.grant(ttl: 5).id
        #expect(
            try app.failure("KV/Put", PutRequest(key: Array("/app/a".utf8), lease: short)) == nil)
        try waitUntil("it expires") { try app.timeToLive(short).ttl == -1 }
    }

    /// Code 4 tells a client that it may repeat the write.
    @Test func aWriteThatTimesOutDuringItsPasswordCheckIsNotMade() throws {
        let (cluster, clients) = try start(1, ["--bcrypt-cost", "11"])
        let client = clients[0]
        try client.enableAuth()
        client.metadata = ["token": basic("app:app-secret"), "grpc-timeout": "1m"]
        let error = #expect(throws: V3Error.self) { try client.write("/app/late") }
        client.metadata["grpc-timeout"] = nil
        try client.write("/app/a")
        let late: RangeResponse = try client.call(
            "/etcdserverpb.KV/Range", RangeRequest(key: Array("/app/late".utf8)))
        #expect(late.count == 0 || error?.code == 14)
        withExtendedLifetime(cluster) {}
    }

    @Test func aMemberThatHasMissedTheStartOfAuthLetsNoStrangerCompact() throws {
        let (cluster, clients) = try start(3)
        try waitUntil("the first write, which needs all") { (try? clients[0].write("a")) != nil }
        cluster.killNine(2)
        try waitUntil("a write without that member") { (try? clients[0].write("a")) != nil }
        try clients[0].enableAuth()
        for n in 0..<2 { cluster.members[n]?.kill(SIGSTOP) }
        try cluster.start(2)
        var stranger: GRPCClient?
        try waitUntil("its port") {
            stranger = try? GRPCClient(port: cluster.clientPorts[2])
            return stranger != nil
        }
        let call = try stranger?.start("/etcdserverpb.KV/Compact", CompactionRequest(revision: 2))
        try stranger?.ping()
        for n in 0..<2 { cluster.members[n]?.kill(SIGCONT) }
        #expect(throws: V3Error.self) { try call?.receiveBytes() }
    }

    @Test func usersOutliveARestartAndAnUnusedTokenEnds() throws {
        let (cluster, clients) = try start(1)
        try clients[0].enableAuth()
        cluster.killNine(0)
        try cluster.start(0, adding: ["--auth-token-ttl", "1"])
        try cluster.waitReady()
        let (client, watcher) = (
            try GRPCClient(port: cluster.clientPorts[0]),
            try GRPCClient(port: cluster.clientPorts[0])
        )
        #expect(throws: V3Error.userNameEmpty) { try client.read("/app/a", isSerializable: true) }
        // A use would renew a token, so each try takes another one.
        var tokens = try (0..<100).map { _ in try client.logIn("app") }
        try waitUntil("a token ends") {
            Thread.sleep(forTimeInterval: 0.2)
            if let token = tokens.popLast() { watcher.metadata["token"] = token }
            return (try? watcher.read("/app/a")) == nil
        }
        #expect(throws: V3Error.invalidAuthToken) { try watcher.read("/app/a") }
    }

    /// The member gets the login from the leader, long after the token has expired.
    @Test(arguments: [SIGKILL, SIGSTOP])
    func aMemberThatCatchesUpRevivesNoToken(after signal: Int32) throws {
        let flags = ["--auth-token-ttl", "1"]
        let (cluster, clients) = try start(3, flags)
        try waitUntil("the first write, which needs all") { (try? clients[0].write("a")) != nil }
        try clients[0].enableAuth()
        cluster.members[2]?.kill(signal)
        try waitUntil("a login without that member") { (try? clients[0].logIn("app")) != nil }
        let token = clients[0].metadata["token"]
        try waitUntil("the token ends") {
            Thread.sleep(forTimeInterval: 1.5)
            return (try? clients[0].read("/app/a")) == nil
        }
        cluster.members[2]?.kill(SIGCONT)
        if signal == SIGKILL { try cluster.start(2, adding: Self.quick + flags) }
        try cluster.waitReady()
        let client = try GRPCClient(port: cluster.clientPorts[2])
        client.metadata["token"] = token
        #expect(throws: V3Error.invalidAuthToken) { try client.read("/app/a") }
        try waitUntil("it honours a new token of another member") {
            client.metadata["token"] = try? clients[0].logIn("app")
            return (try? client.read("/app/a")) != nil
        }
    }

    /// The transfer may have taken longer than a token lives.
    @Test func aMemberHonoursNoLoginThatFollowsItsSnapshot() throws {
        let (cluster, clients) = try start(3, ["--snapshot-count", "20"])
        try waitUntil("the first write, which needs all") { (try? clients[0].write("a")) != nil }
        try clients[0].enableAuth()
        cluster.members[2]?.kill(SIGSTOP)
        try waitUntil("a login without that member") { (try? clients[0].logIn("app")) != nil }
        // Refused writes make the log larger than its part in memory, and than a snapshot.
        let value = [UInt8](repeating: 1, count: 200_000)
        let refused = PutRequest(key: Array("/app/a".utf8), value: value, lease: 1)
        for _ in 0..<200 {
            // A member whose disk stalls refuses calls before they reach the log.
            try waitUntil("a write that its lease refuses") {
                let error = #expect(throws: V3Error.self) {
                    let _: PutResponse = try clients[0].call("/etcdserverpb.KV/Put", refused)
                }
                return error == .leaseNotFound
            }
        }
        for _ in 0..<100 { try waitUntil("a write") { (try? clients[0].write("/app/a")) != nil } }
        let token = try waitFor("a login") { try? clients[0].logIn("app") }
        cluster.members[2]?.kill(SIGCONT)
        let client = try GRPCClient(port: cluster.clientPorts[2])
        try waitUntil("it honours a new token of another member") {
            client.metadata["token"] = try? clients[0].logIn("app")
            return (try? client.read("/app/a")) != nil
        }
        try #require(cluster.members[2]?.log.contains("now that of the leader's") == true)
        client.metadata["token"] = token
        #expect(throws: V3Error.invalidAuthToken) { try client.read("/app/a") }
    }

    @Test func aWebTokenIsBoundToTheRevisionOfTheUsers() throws {
        let folder = try TemporaryDirectory()
        let keys = try TestAuthority("ca", in: folder.path("ca")).issue("jwt", isRSA: true)
        let flag = "jwt,sign-method=RS256,priv-key=\(keys.key),pub-key=\(keys.certificate)"
        let (cluster, clients) = try start(2, ["--auth-token", flag])
        let (root, app) = (clients[0], clients[1])
        try root.enableAuth()
        let token = try root.logIn("app")
        #expect(token.split(separator: ".").count == 3)
        try app.logIn("app")
        app.metadata["token"] = token
        try app.write("/app/a")
        try root.logIn("root")
        try root.auth("RoleAdd", AuthRoleAddRequest(name: "new"))
        #expect(throws: V3Error.authRevisionOld) { try app.write("/app/a") }
        try root.auth("RoleAdd", AuthRoleAddRequest(name: "next"))
        let change = AuthUserChangePasswordRequest(name: "root", password: "other")
        try root.auth("UserChangePassword", change)
        #expect(throws: V3Error.authRevisionOld) { try root.auth("UserChangePassword", change) }
        app.metadata["token"] = "x" + token
        #expect(throws: V3Error.invalidAuthToken) { try app.write("/app/a") }
        withExtendedLifetime(cluster) {}
    }

    @Test(arguments: [
        ("jwt,sign-method=RS256,priv-key=/dev/null", "/dev/null has no private key for RS256"),
        ("jwt,sign-method=HS256,priv-key=/dev/zero", "/dev/zero has more than"),
        ("jwt,sign-method=none", "invalid auth signature method"),
        ("jwt,sign-method=HS256", "HS256 lacks its key"), ("other", "invalid auth options"),
    ])
    func aBadTokenFlagEndsTheCheck(_ flag: String, _ text: String) throws {
        let folder = try TemporaryDirectory()
        let words = [ProcessSupport.executable("kvd").path, "--check", "--auth-token", flag]
        let outcome = try Invocation(words + ["--data-dir", folder.path("data")]).run()
        #expect(outcome.status != 0 && outcome.output.contains(text), "\(outcome.output)")
    }

    // MARK: - The other API

    private func status(
        _ cluster: KvdCluster, _ method: String, _ target: String, as credentials: String? = nil,
        body: String? = nil
    ) throws -> Int {
        let header = credentials.map { "Authorization: \(basic($0))\r\n" } ?? ""
        return try cluster.client(0).request(method, target, form: body, headers: header).status
    }

    private func enableV2Auth(_ cluster: KvdCluster, as credentials: String? = nil) throws {
        let root = #"{"user":"root","password":"v2"}"#
        #expect(
            try status(cluster, "PUT", "/v2/auth/users/root", as: credentials, body: root) == 201)
        #expect(try status(cluster, "PUT", "/v2/auth/enable", as: credentials) == 200)
    }

    @Test func routesOfV2ThatShowOrChangeTheClusterNeedARoot() throws {
        let (cluster, clients) = try start(1)
        #expect(try status(cluster, "GET", "/v2/admin/backup") == 200)
        try clients[0].enableAuth()
        let routes = [
            ("GET", "/v2/admin/backup"), ("POST", "/v2/members"), ("DELETE", "/v2/members/1"),
            ("PUT", "/v2/members/1"), ("PUT", "/v2/auth/users/x"), ("GET", "/v2/auth/users"),
            ("PUT", "/v2/auth/roles/x"), ("PUT", "/config/local/log"),
        ]
        func expect(roots: [String]) throws {
            for (method, target) in routes {
                for user in [nil, "root:wrong", "app:app-secret", "root:root-secret", "root:v2"] {
                    let found = try status(cluster, method, target, as: user)
                    let isRoot = roots.contains { $0 == user }
                    #expect(found < 500 && (found != 401) == isRoot, "\(target) \(user ?? "")")
                }
            }
        }
        try expect(roots: ["root:root-secret"])
        #expect(try status(cluster, "PUT", "/v2/auth/enable") == 401)
        for target in ["/v2/keys", "/v2/members", "/health", "/metrics", "/ui/"] {
            #expect(try status(cluster, "GET", target) == 200, "\(target)")
        }
        try enableV2Auth(cluster, as: "root:root-secret")
        try expect(roots: ["root:root-secret", "root:v2"])
    }

    @Test func v3DoesNotUndoTheAuthOfV2() throws {
        let (cluster, clients) = try start(1)
        let client = clients[0]
        try enableV2Auth(cluster)
        for token in [nil, basic("root:wrong")] {
            client.metadata["token"] = token
            let error = #expect(throws: V3Error.self) { try client.enableAuth() }
            #expect(error?.code == 7)
        }
        #expect(throws: V3Error.authNotEnabled) { try client.logIn("root", "wrong") }
        try client.logIn("root", "v2")
        try client.enableAuth()
        #expect(throws: V3Error.invalidAuthToken) { try client.write("/open") }
        client.metadata["token"] = basic("app:app-secret")
        try client.write("/app/a")
        #expect(throws: V3Error.permissionDenied) { try client.write("/open") }
    }

    @Test func v2sRootGuardsAdoptionAndTheHashesInASnapshot() throws {
        let (cluster, clients) = try start(1)
        func expect(_ wanted: Int, for path: String, as user: String? = nil) throws {
            #expect(try status(cluster, "POST", "/v3/\(path)", as: user, body: "{}") == wanted)
        }
        try enableV2Auth(cluster)
        try expect(403, for: "kvd/adopt")
        try expect(200, for: "kvd/adopt", as: "root:v2")
        try expect(200, for: "maintenance/snapshot")
        let early = try clients[0].open("/etcdserverpb.Maintenance/Snapshot")
        try clients[0].logIn("root", "v2")
        try clients[0].auth("UserAdd", AuthUserAddRequest(name: "app", password: "secret"))
        try early.send(EmptyMessage())
        let refusal = #expect(throws: V3Error.self) { try early.receiveBytes() }
        #expect(refusal?.code == 7)
        try expect(403, for: "maintenance/snapshot")
        try expect(200, for: "maintenance/snapshot", as: "root:v2")
    }

    @Test func withoutTokensTheRoutesOfV2TakeNoPasswordOfV3() throws {
        let (cluster, clients) = try start(1)
        try clients[0].enableAuth()
        cluster.killNine(0)
        try cluster.startAndWait(0, adding: ["--auth-token="])
        #expect(try status(cluster, "GET", "/v2/admin/backup", as: "root:root-secret") == 401)
    }
}
