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

    private func join(_ n: Int) throws {
        try cluster.add(n, asLearner: false, through: 0)
        try cluster.start(n, asKvd: true)
    }

    @Test func theyStayClosedWithoutEtcdsDatabase() throws {
        try replaceEtcd()
        let database = cluster.folder.path("m0.etcd/member/snap/db.imported")
        try cluster.wait("the database's new name") { unlink(database) == 0 }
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
