import ProcessSupport
import TestSupport
import Testing
import V3Model

/// A member that lags decides on an administrator's call by the users that it has caught up with.
@Suite(.serialized) struct LaggingMemberAuthTests {
    private static let service = "/etcdserverpb.Auth/"

    /// Returns the error of a change that reaches a follower before the entries of `change` do.
    private func errorOfFollower(
        _ method: String = "RoleAdd",
        before prepare: (KeysClient, _ follower: KeysClient) throws -> Void = { _, _ in },
        after change: (KeysClient, HTTPConnection) throws -> Void
    ) throws -> V3Error? {
        let proxy = try PeerProxy()
        defer { proxy.stop() }
        let (cluster, clients, link) = try proxy.startCluster(["--bcrypt-cost", "4"])
        let (leader, slow) = (clients[link.to], clients[link.from])
        try slow.put("k")
        try prepare(leader, slow)
        proxy.set([Link(from: link.to, to: link.from): LinkRule(.held)])
        try change(leader, cluster.client(link.to))
        let call = try slow.grpc.start(Self.service + method, AuthRoleAddRequest(name: "r"))
        try slow.grpc.ping()
        proxy.set([:])
        return try withExtendedLifetime(cluster) {
            do { _ = try call.receiveBytes() } catch let error as V3Error { return error }
            return nil
        }
    }

    private func auth(_ method: String, _ request: some WireMessage, _ client: KeysClient) throws {
        let _: HeaderResponse = try client.grpc.call(Self.service + method, request)
    }

    @Test(arguments: ["RoleAdd", "RoleGet"]) func aTokenEndsWithItsPassword(method: String) throws {
        let error = try errorOfFollower(method) { leader, follower in
            try auth("UserAdd", AuthUserAddRequest(name: "root", password: "p"), follower)
            try auth(
                "UserGrantRole", AuthUserGrantRoleRequest(user: "root", role: "root"), follower)
            try auth("AuthEnable", EmptyMessage(), follower)
            let login: AuthenticateResponse = try follower.grpc.call(
                Self.service + "Authenticate", AuthenticateRequest(name: "root", password: "p"))
            for client in [leader, follower] { client.grpc.metadata["token"] = login.token }
        } after: { leader, _ in
            let change = AuthUserChangePasswordRequest(name: "root", password: "q")
            try auth("UserChangePassword", change, leader)
        }
        #expect(error == .invalidAuthToken)
    }

    @Test func v2sAuthGuardsItsMembersAtOnce() throws {
        let proxy = try PeerProxy()
        defer { proxy.stop() }
        let (cluster, _, link) = try proxy.startCluster(["--bcrypt-cost", "4"])
        let (leader, slow) = (try cluster.client(link.to), try cluster.client(link.from))
        _ = try leader.json("PUT", "/v2/auth/users/root", #"{"user":"root","password":"p"}"#)
        proxy.set([Link(from: link.to, to: link.from): LinkRule(.held)])
        try #require(try leader.request("PUT", "/v2/auth/enable").status == 200)
        try slow.send("DELETE", "/v2/members/1234")
        _ = try cluster.client(link.from).request("GET", "/version")
        proxy.set([:])
        #expect(try slow.response(to: "DELETE").status == 401)
    }

    @Test func v2sAuthClosesAnUnusedV3AtOnce() throws {
        let proxy = try PeerProxy()
        defer { proxy.stop() }
        let (cluster, clients, link) = try proxy.startCluster(["--bcrypt-cost", "4"])
        let (leader, slow) = (try cluster.client(link.to), clients[link.from])
        _ = try leader.json("PUT", "/v2/auth/users/root", #"{"user":"root","password":"p"}"#)
        proxy.set([Link(from: link.to, to: link.from): LinkRule(.held)])
        try #require(try leader.request("PUT", "/v2/auth/enable").status == 200)
        let call = try slow.grpc.start("/etcdserverpb.KV/Put", PutRequest(key: [1]))
        try slow.grpc.ping()
        proxy.set([:])
        #expect(#expect(throws: V3Error.self) { try call.receiveBytes() }?.code == 7)
        withExtendedLifetime(cluster) {}
    }

    @Test func v2sAuthHoldsAtOnce() throws {
        let error = try errorOfFollower(after: { _, v2 in
            _ = try v2.json("PUT", "/v2/auth/users/root", #"{"user":"root","password":"p"}"#)
            try #require(try v2.request("PUT", "/v2/auth/enable").status == 200)
        })
        #expect(error?.code == 7)
    }
}
