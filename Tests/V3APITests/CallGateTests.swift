import Foundation
import ProcessSupport
import TestSupport
import Testing
import V3Model

/// A member that has not caught up does not act on its old state.
@Suite(.serialized) struct CallGateTests {
    /// Changes the cluster while its first member is down. Returns a client of that member, which
    /// runs alone and answers plain reads. The others are paused until `resume`.
    private func isolateFirst(
        of server: KeysCluster, after change: (KeysClient) throws -> Void
    ) throws -> KeysClient {
        let (cluster, other) = (server.cluster, try server.connect(1))
        try server.keys.put("on")
        cluster.members[0]?.kill(SIGTERM)
        _ = cluster.members[0]?.wait()
        try waitUntil("a write") { (try? other.put("on")) != nil }
        try change(other)
        for member in cluster.members[1...] { member?.kill(SIGSTOP) }
        try cluster.start(0)
        try waitUntil("a plain read") {
            (try? server.connect().range(RangeRequest(key: [1], serializable: true))) != nil
        }
        return try server.connect()
    }

    private func resume(_ server: KeysCluster) {
        for member in server.cluster.members[1...] { member?.kill(SIGCONT) }
    }

    @Test func anUnusedKeySpaceWaitsForNoLeader() throws {
        let server = try KeysCluster(size: 2)
        let keys = server.keys
        server.cluster.killNine(1)
        try waitUntil("no leader") {
            let status: StatusResponse = try keys.grpc.call(
                "/etcdserverpb.Maintenance/Status", EmptyMessage())
            return status.leader == 0
        }
        let read = TxnRequest(success: [.range(RangeRequest(key: [1], serializable: true))])
        let _: TxnResponse = try keys.grpc.call("/etcdserverpb.KV/Txn", read)
        keys.grpc.metadata["hasleader"] = "true"
        #expect(throws: V3Error.noLeader) { try keys.put("k") }
    }

    @Test(arguments: ["0", "2"]) func aWatchWaitsForTheFirstLeader(threads: String) throws {
        let server = try KeysCluster(size: 3, ["--client-threads", threads])
        let first = try isolateFirst(of: server) { try $0.put("k") }
        first.grpc.metadata["hasleader"] = "true"
        let watches = try first.watches()
        try watches.stream.send(WatchRequest.create(WatchCreateRequest(prefix: "k", from: 1)))
        #expect(throws: V3Error.noLeader) { try first.put("other") }
        resume(server)
        #expect(try watches.next().created)
        #expect(try watches.events(1).map(\.kv.name) == ["k"])
    }

    @Test func anOldSizeRaisesNoAlarm() throws {
        let server = try KeysCluster(size: 3, ["--quota-backend-bytes", "1000000"])
        let value = [UInt8](repeating: 1, count: 600_000)
        try server.keys.put("k", value)
        let first = try isolateFirst(of: server) { other in
            try other.delete(prefix: "k")
            try other.compact(other.put("on"))
        }
        let put = try first.grpc.start("/etcdserverpb.KV/Put", PutRequest(key: [1], value: value))
        try first.grpc.ping()
        resume(server)
        #expect(try put.receive() as PutResponse? != nil)
    }

    @Test func noLeaseIsGrantedAsIfAuthWereOff() throws {
        let server = try KeysCluster(size: 3, ["--bcrypt-cost", "4"])
        let first = try isolateFirst(of: server) { other in
            func change(_ name: String, _ request: some WireMessage) throws {
                let _: HeaderResponse = try other.grpc.call("/etcdserverpb.Auth/" + name, request)
            }
            try change("UserAdd", AuthUserAddRequest(name: "root", password: "p"))
            try change("UserGrantRole", AuthUserGrantRoleRequest(user: "root", role: "root"))
            try change("AuthEnable", EmptyMessage())
        }
        let grant = try first.grpc.start(
            "/etcdserverpb.Lease/LeaseGrant", LeaseGrantRequest(ttl: 60))
        try first.grpc.ping()
        resume(server)
        #expect(throws: V3Error.userNameEmpty) { try grant.receive() as LeaseGrantResponse? }
    }

    @Test func noV2WriteIsTakenAsIfAuthWereOff() throws {
        let server = try KeysCluster(size: 3)
        _ = try isolateFirst(of: server) { _ in
            let other = try server.cluster.client(1)
            _ = try other.json("PUT", "/v2/auth/users/root", #"{"user":"root","password":"p"}"#)
            let guest = #"{"role":"guest","permissions":{"kv":{"read":["/*"],"write":[]}}}"#
            _ = try other.json("PUT", "/v2/auth/roles/guest", guest)
            try #require(try other.request("PUT", "/v2/auth/enable").status == 200)
        }
        let connection = try server.cluster.client(0)
        try connection.send("PUT", "/v2/keys/k", form: "value=v")
        #expect(try server.cluster.client(0).request("GET", "/v2/keys/k").status == 404)
        resume(server)
        #expect(try connection.response().status == 401)
    }
}
