import Foundation
import ProcessSupport
import TestSupport
import Testing
import V3Model

/// Auth on one API closes the keys of the other, as long as they were never used.
@Suite struct UnusedKeySpaceTests {
    private static let password = "Basic \(Data("root:pw".utf8).base64EncodedString())"
    private static let keyCalls = [
        "kv/put", "kv/range", "kv/deleterange", "kv/txn", "kv/compaction", "lease/grant",
        "lease/keepalive", "watch", "lock/lock", "election/campaign",
    ]

    private let cluster: KvdCluster

    init() throws { cluster = try KvdCluster(size: 1) }

    /// Starts the member, or kills it and starts it again. Writes no key.
    private func start(_ flags: [String] = []) throws {
        cluster.killNine(0)
        try cluster.start(0, adding: ["--bcrypt-cost", "4", "--snapshot-count", "2"] + flags)
        try waitUntil("the start") { (try? status("GET", "/v2/auth/enable")) == 200 }
    }

    private func status(
        _ method: String, _ target: String, _ body: String? = nil, asRoot: Bool = false
    ) throws -> Int {
        let header = asRoot ? "Authorization: \(Self.password)\r\n" : ""
        return try cluster.client(0).request(method, target, form: body, headers: header).status
    }

    private func call(_ method: String, asRoot: Bool = false) throws -> Int {
        try status("POST", "/v3/\(method)", #"{"key":"YQ==","TTL":600}"#, asRoot: asRoot)
    }

    private func enableV2Auth() throws {
        let root = #"{"user":"root","password":"pw"}"#
        try #require(try status("PUT", "/v2/auth/users/root", root) == 201)
        try #require(try status("PUT", "/v2/auth/enable") == 200)
    }

    private func enableV3Auth() throws {
        for path in ["user/add", "user/grant", "enable"] {
            let body = #"{"name":"root","password":"pw","user":"root","role":"root"}"#
            try #require(try status("POST", "/v3/auth/\(path)", body) == 200)
        }
    }

    private func watchError(token: String?) throws -> V3Error? {
        let client = try GRPCClient(port: cluster.clientPorts[0])
        client.metadata["token"] = token
        let create = WatchRequest.create(WatchCreateRequest(key: [1]))
        let stream = try client.open("/etcdserverpb.Watch/Watch")
        do {
            try stream.send(create)
            _ = try stream.receiveBytes()
        } catch let error as V3Error { return error }
        return nil
    }

    /// The stream waits for the member's leader, and then for the check of its password.
    @Test func aStreamOfV2sRootOutlastsAStart() throws {
        let three = try KvdCluster(size: 3, extra: ["--bcrypt-cost", "4"]).started()
        let root = #"{"user":"root","password":"pw"}"#
        try #require(try three.client(0).json("PUT", "/v2/auth/users/root", root).status == 201)
        try #require(try three.client(0).request("PUT", "/v2/auth/enable").status == 200)
        three.members[0]?.kill(SIGTERM)
        _ = three.members[0]?.wait()
        for member in three.members[1...] { member?.kill(SIGSTOP) }
        try three.start(0)
        try waitUntil("the port") { (try? three.client(0).request("GET", "/version")) != nil }
        let client = try GRPCClient(port: three.clientPorts[0])
        client.metadata["token"] = Self.password
        let stream = try client.open("/etcdserverpb.Watch/Watch")
        try stream.send(WatchRequest.create(WatchCreateRequest(key: [1])))
        try client.ping()
        for member in three.members[1...] { member?.kill(SIGCONT) }
        #expect((try stream.receive() as WatchResponse?)?.created == true)
    }

    @Test func v2AuthClosesV3UntilItsRootWrites() throws {
        try start()
        try enableV2Auth()
        for method in Self.keyCalls { #expect(try call(method) == 403, "\(method)") }
        #expect(try watchError(token: nil)?.code == 7)
        #expect(try watchError(token: Self.password) == nil)
        // A first user must not open the keys before auth is on.
        #expect(try status("POST", "/v3/auth/role/add", #"{"name":"r"}"#, asRoot: true) == 200)
        try start()
        #expect(try call("kv/put") == 403)
        #expect(try call("kv/put", asRoot: true) == 200)
        #expect(try call("kv/deleterange") == 200)
        try start()
        #expect(try call("kv/put") == 200)
    }

    @Test func v3AuthClosesV2UntilItsRootWrites() throws {
        try start()
        try enableV3Auth()
        for _ in 0..<2 {
            for method in ["PUT", "POST", "DELETE", "GET"] {
                #expect(try status(method, "/v2/keys/a") == 401, "\(method)")
            }
            #expect(try status("GET", "/v2/auth/users", asRoot: true) == 200)
            #expect(try status("PUT", "/v2/keys/a") == 401)
            try start()
        }
        #expect(try status("PUT", "/v2/keys/a", asRoot: true) == 201)
        #expect(try status("DELETE", "/v2/keys/a") == 200)
        // These lead to a snapshot, in which only the history tells of the key.
        for _ in 0..<200 { #expect(try call("kv/put", asRoot: true) == 200) }
        try start()
        #expect(try status("PUT", "/v2/keys/a") == 201)
    }

    @Test(arguments: [2, 3]) func aFlagOpensTheKeys(ofAPI api: Int) throws {
        try start(["--enable-v\(api)"])
        if api == 3 { try enableV2Auth() } else { try enableV3Auth() }
        #expect(try (api == 3 ? call("kv/put") : status("PUT", "/v2/keys/a")) / 100 == 2)
    }

    @Test func withoutV3EveryCallIsRefused() throws {
        try start(["--enable-v3=false"])
        for method in Self.keyCalls + ["auth/user/add", "cluster/member/add"] {
            #expect(try call(method) == 501, "\(method)")
        }
        #expect(try watchError(token: nil)?.message.contains("--enable-v3") == true)
        #expect(try status("PUT", "/v2/keys/a") == 201)
    }
}
