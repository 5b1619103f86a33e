import Foundation
import ProcessSupport
import TestSupport
import Testing

/// An etcd has v3 auth, and v2 keys that it no longer serves. No kvd serves them to all clients.
@Suite(.enabled(if: MixedCluster.etcd3 != nil, "no etcd in ETCD3_BIN"))
struct ClosedKeysTests {
    private let cluster: MixedCluster

    init() throws {
        cluster = try MixedCluster()
        cluster.flags.append("--enable-v2")
        try cluster.found(count: 1)
        try #require(try request("PUT", on: 0) == 201)
        cluster.flags.removeLast()
        try cluster.put("k", on: 0)
        try cluster.enableAuth(on: 0)
    }

    private func request(_ method: String, on n: Int) throws -> Int {
        try HTTPConnection(port: cluster.setups[n].clientPort).request(method, "/v2/keys/k").status
    }

    private func expectClosed(on n: Int, at location: SourceLocation = #_sourceLocation) throws {
        _ = try cluster.keys(on: n)
        let statuses = try ["GET", "PUT"].map { try request($0, on: n) }
        #expect(statuses == [401, 401], sourceLocation: location)
    }

    @discardableResult
    private func dump(_ arguments: String...) throws -> String {
        let outcome = try Invocation([ProcessSupport.executable("kvd-dump").path] + arguments).run()
        try #require(outcome.status == 0, "\(outcome.output)")
        return outcome.output
    }

    private func hasRecord() throws -> Bool {
        try dump("wal", cluster.folder.path("m0.etcd")).contains("/0/kvd/v2-closed")
    }

    private func replaceEtcd() throws {
        try cluster.restart(0, after: SIGTERM, asKvd: true)
        try cluster.call("kvd/adopt", on: 0)
        try cluster.wait("the record") { try hasRecord() }
        // A later write shows that the record is committed.
        try cluster.put("k", on: 0)
    }

    private func deleteDatabase() throws {
        let database = cluster.folder.path("m0.etcd/member/snap/db.imported")
        try cluster.wait("the database's new name") { unlink(database) == 0 }
    }

    private func join(_ n: Int) throws {
        try cluster.add(n, asLearner: false, through: 0)
        try cluster.start(n, asKvd: true)
    }

    /// Opens a stream. The closure returns its next part.
    private func watch(as user: String? = nil) throws -> () throws -> String {
        let connection = try HTTPConnection(port: cluster.setups[0].clientPort)
        let headers = user.map(Self.authorization) ?? ""
        try connection.send("GET", "/v2/keys/k?wait=true&stream=true", headers: headers)
        try #require(try connection.head().status == 200)
        return { String(decoding: try connection.chunk() ?? [], as: UTF8.self) }
    }

    private func writeSecret() throws {
        let response = try HTTPConnection(port: cluster.setups[0].clientPort).request(
            "PUT", "/v2/keys/k", form: "value=secret", headers: Self.authorization("root"))
        try #require(response.status == 200)
    }

    private static func authorization(_ user: String) -> String {
        "Authorization: Basic \(MixedCluster.bytes("\(user):pw"))\r\n"
    }

    @Test(arguments: [1, 2])
    func aWatchEndsWithItsAccess(clientThreads: Int) throws {
        try replaceEtcd()
        try deleteDatabase()
        cluster.flags.append("--client-threads=\(clientThreads)")
        try cluster.restart(0, after: SIGTERM)
        let (root, denied) = (try watch(as: "root"), #""errorCode":110"#)

        try cluster.call("auth/disable", on: 0)
        let guest = try watch()
        try cluster.call("auth/enable", on: 0, or: "user name is empty")
        try writeSecret()
        #expect(try guest().contains(denied))
        #expect(try root().contains("secret"))

        let losses = [
            ("revoke", ["name": "u", "role": "root"]),
            ("changepw", ["name": "u", "password": "x"]),
        ]
        for (call, body) in losses {
            try cluster.call("auth/user/grant", ["user": "u", "role": "root"], on: 0)
            let user = try watch(as: "u")
            try cluster.call("auth/user/\(call)", body, on: 0, or: "not granted")
            try writeSecret()
            #expect(try user().contains(denied), "after \(call)")
            #expect(try root().contains("secret"))
        }
    }

    @Test func theyStayClosedWithoutEtcdsDatabase() throws {
        try replaceEtcd()
        try deleteDatabase()
        try join(1)
        try expectClosed(on: 1)
        try cluster.restart(0, after: SIGKILL)
        try expectClosed(on: 0)

        cluster.flags.append("--enable-v2")
        try cluster.restart(1, after: SIGTERM)
        #expect(try request("GET", on: 1) == 200)
        try cluster.call("auth/disable", on: 0)
        #expect(try request("GET", on: 0) == 200)
    }

    @Test(arguments: [true, false])
    func theyStayClosedAfterARestore(isFromBackup: Bool) throws {
        let (data, source) = (cluster.folder.path("m0.etcd"), cluster.folder.path("source"))
        if isFromBackup { try replaceEtcd() }
        cluster.processes[0]?.stop(SIGTERM)
        if isFromBackup { try dump("backup", data, "--to", source) }
        try #require(rename(data, isFromBackup ? data + ".old" : source) == 0)
        let members = "m0=\(cluster.setups[0].peerURL)"
        try dump("restore", source, "--to", data, "--name", "m0", "--initial-cluster", members)
        try cluster.start(0, asKvd: true)
        try expectClosed(on: 0)
    }

    /// An earlier release made no record at the adoption either.
    @Test func etcdsDatabaseLeadsToTheRecordLater() throws {
        cluster.flags += ["--enable-v2", "--snapshot-count=5"]
        try cluster.restart(0, after: SIGTERM, asKvd: true)
        try cluster.call("kvd/adopt", on: 0)
        try cluster.wait("snapshots after the adoption") {
            try cluster.put("k", on: 0)
            return cluster.processes[0]?.log.ranges(of: "saved snapshot").count ?? 0 > 2
        }
        #expect(try !hasRecord())
        cluster.flags.removeLast(2)
        try replaceEtcd()
    }

    @Test func theyStayClosedOnAMemberThatJoinedEtcd() throws {
        try cluster.restart(0, after: SIGTERM)
        try join(1)
        try expectClosed(on: 1)
        try cluster.restart(0, after: SIGTERM, asKvd: true)
        try cluster.call("kvd/adopt", on: 1)
        try expectClosed(on: 1)
        try cluster.wait("the record") { try hasRecord() }
        try cluster.restart(1, after: SIGKILL)
        try expectClosed(on: 1)
    }
}
