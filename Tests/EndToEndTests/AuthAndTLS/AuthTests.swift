import Cluster
import Foundation
import ProcessSupport
import RaftModel
import TestSupport
import TestTraits
import Testing

/// Users and roles on real processes: changes apply to all members, and survive `kill -9`.
@Suite(.long, .serialized) struct AuthTests {
    private func header(_ credentials: String) -> String {
        "Authorization: Basic \(Data(credentials.utf8).base64EncodedString())\r\n"
    }

    private func get(
        _ key: String, as credentials: String?, of member: Int, _ cluster: KvdCluster
    ) throws -> Int {
        try cluster.client(member).request(
            "GET", "/v2/keys\(key)", headers: credentials.map(header) ?? ""
        ).status
    }

    private func change(
        _ method: String, _ path: String, _ body: String = "", as credentials: String? = nil,
        on member: Int, _ cluster: KvdCluster
    ) throws {
        let client = try cluster.client(member)
        var head = "\(method) \(path) HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.utf8.count)\r\n"
        if let credentials { head += header(credentials) }
        try client.send(Array("\(head)\r\n\(body)".utf8))
        let answer = try client.response(to: method)
        try #require(answer.status < 300, "\(method) \(path): \(answer.text)")
    }

    /// Waits until all members have applied a change.
    private func expect(
        _ status: Int, for key: String, as credentials: String?, _ cluster: KvdCluster
    ) throws {
        for member in cluster.members.indices {
            try waitUntil("\(credentials ?? "guest") gets \(status) for \(key) from \(member)") {
                try get(key, as: credentials, of: member, cluster) == status
            }
        }
    }

    @Test(arguments: ["/v2/auth/enable", "/v2/members/1234"])
    func aDeletedRootChangesNothingThroughAMemberThatLags(path: String) throws {
        let (cluster, proxy) = (try KvdCluster(size: 3), try PeerProxy())
        defer { proxy.stop() }
        for n in 0..<3 { try cluster.setups[n].advertise(proxy, as: n) }
        for (n, setup) in cluster.setups.enumerated() {
            proxy.know("\(MemberID(peerURLs: [setup.peerURL], token: Cluster.defaultToken))", as: n)
        }
        // The first member starts no election, and keeps its requests.
        let patient = ["--election-timeout=20000", "--initial-election-tick-advance=false"]
        for n in 0..<3 { try cluster.start(n, adding: n == 0 ? patient : []) }
        try cluster.waitReady()
        for name in ["root", "ann"] {
            let user = #"{"user":"\#(name)","password":"p","roles":["root"]}"#
            try change("PUT", "/v2/auth/users/\(name)", user, on: 1, cluster)
        }
        try change("PUT", "/v2/auth/enable", on: 1, cluster)
        try expect(401, for: "/", as: "ann:wrong", cluster)
        try expect(200, for: "/", as: "ann:p", cluster)

        let held = LinkRule(.held)
        proxy.set([Link(from: 1, to: 0): held, Link(from: 2, to: 0): held])
        try change("DELETE", "/v2/auth/users/ann", as: "root:p", on: 1, cluster)
        let late = try cluster.client(0)
        let head = "DELETE \(path) HTTP/1.1\r\nHost: h\r\n\(header("ann:p"))\r\n"
        try late.send(Array(head.utf8))
        #expect(try get("/", as: "ann:p", of: 0, cluster) == 200)
        proxy.set([:])
        #expect(try late.response(to: "DELETE").status == 401)
    }

    @Test func aClustersUsers() throws {
        let cluster = try KvdCluster(size: 3).started()
        // Each request goes to another member. Two of the three are followers.
        try change(
            "PUT", "/v2/auth/users/root", #"{"user":"root","password":"r"}"#, on: 0, cluster)
        try change(
            "PUT", "/v2/auth/roles/app",
            #"{"role":"app","permissions":{"kv":{"read":["/app/*"],"write":["/app/*"]}}}"#, on: 1,
            cluster)
        try change(
            "PUT", "/v2/auth/users/bob", #"{"user":"bob","password":"b","roles":["app"]}"#, on: 2,
            cluster)
        // libcrypt refuses to hash so long a password.
        let long = String(repeating: "x", count: 600)
        try change(
            "PUT", "/v2/auth/users/eve", #"{"user":"eve","password":"\#(long)","roles":["app"]}"#,
            on: 1, cluster)
        let put = try cluster.client(0).request("PUT", "/v2/keys/app/x", form: "value=1")
        #expect(put.status == 201)
        try change("PUT", "/v2/auth/enable", on: 1, cluster)
        try expect(200, for: "/app/x", as: "eve:\(long)", cluster)
        try expect(200, for: "/app/x", as: nil, cluster)
        try change(
            "PUT", "/v2/auth/roles/guest",
            #"{"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}"#, as: "root:r",
            on: 2, cluster)
        try expect(401, for: "/app/x", as: nil, cluster)
        try expect(200, for: "/app/x", as: "bob:b", cluster)
        try expect(401, for: "/app/x", as: "bob:no", cluster)
        try expect(401, for: "/other", as: "bob:b", cluster)
        try expect(404, for: "/other", as: "root:r", cluster)

        // All members have the password in their caches. The change must reach each of them.
        try change(
            "PUT", "/v2/auth/users/bob", #"{"user":"bob","password":"new"}"#, as: "root:r", on: 0,
            cluster)
        try expect(401, for: "/app/x", as: "bob:b", cluster)
        try expect(200, for: "/app/x", as: "bob:new", cluster)

        // Access is denied from the first answer after a start.
        for member in cluster.members.indices { cluster.killNine(member) }
        try cluster.startAll()
        for member in cluster.members.indices {
            try waitUntil("member \(member) answers") {
                guard let client = try? cluster.client(member) else { return false }
                let guest = try client.request("GET", "/v2/keys/app/x")
                #expect(guest.status == 401 || guest.status == 500, "\(guest)")
                let write = try client.request("PUT", "/v2/keys/app/x", form: "value=2")
                #expect(write.status == 401 || write.status == 500, "\(write)")
                return guest.status == 401 && write.status == 401
            }
        }
        try expect(200, for: "/app/x", as: "bob:new", cluster)
        try expect(401, for: "/app/x", as: "bob:b", cluster)

        try change("DELETE", "/v2/auth/users/bob", as: "root:r", on: 2, cluster)
        try expect(401, for: "/app/x", as: "bob:new", cluster)
        try change("DELETE", "/v2/auth/enable", as: "root:r", on: 1, cluster)
        try expect(200, for: "/app/x", as: nil, cluster)
    }

    /// Reads hashes of Go's bcrypt and entries of an etcd (`Fixtures/etcd/v3.4.23-auth`).
    @Test func anEtcdsUsersAreTakenOver() throws {
        let folder = try TemporaryDirectory()
        let name = "v3.4.23-auth"
        try Fixture.unpack(name, into: folder.path)
        let kvd = try MemberSetup("n1", in: folder, dataDirectory: folder.path(name))
            .start(.dataDirectory, adding: MemberSetup.fastTiming)
        try waitUntil("kvd answers; its log:\n\(kvd.log)") {
            guard let client = try? HTTPConnection(port: kvd.clientPort) else { return false }
            return try client.request("GET", "/v2/auth/enable").text == "{\"enabled\":true}\n"
        }
        for (credentials, key, status) in [
            ("root:root secret", "/app/x", 200), ("bob:b\u{fc}b:\u{ff}", "/app/x", 200),
            ("bob:bub", "/app/x", 401), ("bob:b\u{fc}b:\u{ff}", "/other", 401),
        ] {
            let answer = try HTTPConnection(port: kvd.clientPort).request(
                "GET", "/v2/keys\(key)", headers: header(credentials))
            #expect(answer.status == status, "\(credentials): \(answer.text)")
        }
        let guest = try HTTPConnection(port: kvd.clientPort).request("GET", "/v2/keys/app/x")
        #expect(guest.status == 401)
        let users = try HTTPConnection(port: kvd.clientPort).request(
            "GET", "/v2/auth/users", headers: header("root:root secret"))
        let role = #"{"role":"app","permissions":{"kv":{"read":["/app/*"],"write":["/app/*"]}}}"#
        let root = #"{"role":"root","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}"#
        #expect(
            users.text
                == #"{"users":[{"user":"bob","roles":[\#(role)]},"#
                + #"{"user":"root","roles":[\#(root)]}]}"# + "\n")
    }
}
