import Foundation
import ProcessSupport
import TestSupport
import Testing
import V3Model

@Suite struct MaintenanceServiceTests {
    private static let put = PutRequest(key: [1], value: Array(repeating: 0, count: 10_000))

    @Test func movesLeadershipAndComparesMembers() throws {
        let (_, clients) = try KvdCluster.operated(size: 3, ["--election-timeout", "3000"])
        for _ in 0..<3 { #expect(try clients[0].failure("KV/Put", Self.put) == nil) }
        try waitUntil("all have the writes") {
            try clients.allSatisfy { try $0.status().header.revision == 4 }
        }
        let hashes = try clients.map { client -> [UInt32] in
            let old: HashKVResponse = try client.call(
                "Maintenance/HashKV", HashKVRequest(revision: 3))
            let new: HashKVResponse = try client.call("Maintenance/HashKV")
            #expect(old.hash != new.hash && new.hashRevision == 4 && new.compactRevision == -1)
            return [old.hash, new.hash, (try client.call("Maintenance/Hash") as HashResponse).hash]
        }
        #expect(Set(hashes).count == 1)
        #expect(
            try clients[0].failure("Maintenance/HashKV", HashKVRequest(revision: 5))
                == .futureRevision)
        #expect(try clients[0].failure("Maintenance/Defragment") == nil)
        #expect(try clients[0].failure("Maintenance/Downgrade")?.code == 12)

        let statuses = try clients.map { try $0.status() }
        #expect(
            statuses.allSatisfy {
                $0.version == "3.5.30" && $0.errors.isEmpty && $0.dbSize > 30_000
            })
        let leader = try #require(statuses.firstIndex { $0.leader == $0.header.memberID })
        let move = MoveLeaderRequest(targetID: statuses[(leader + 1) % 3].header.memberID)
        let stranger = MoveLeaderRequest(targetID: 1)
        #expect(
            try clients[leader].failure("Maintenance/MoveLeader", stranger) == .badLeaderTransferee)
        #expect(try clients[leader].failure("Maintenance/MoveLeader", move) == nil)
        #expect(try clients[leader].status().leader == move.targetID)
        #expect(try clients[leader].failure("Maintenance/MoveLeader", move) == .notLeader)
    }

    @Test func aStatusWaitsForAMemberThatCatchesUp() throws {
        let (cluster, clients) = try KvdCluster.operated(size: 3)
        func restartAlone(_ flags: [String]) throws -> OperatorClient {
            for member in cluster.members { member?.kill(SIGSTOP) }
            try cluster.start(2, adding: flags)
            try waitUntil("it listens") { (try? OperatorClient(cluster, 2).grpc.ping()) != nil }
            return try OperatorClient(cluster, 2)
        }
        func resume() { for member in cluster.members { member?.kill(SIGCONT) } }
        defer { resume() }
        cluster.killNine(2)
        #expect(try restartAlone([]).status().errors == [V3Error.noLeader.message])
        cluster.killNine(2)
        resume()

        try waitUntil("two members take a write") {
            try clients[0].failure("KV/Put", Self.put) == nil
        }
        let revision = try clients[0].status().header.revision
        let late = try restartAlone(["--election-timeout", "30000"])
        let call = try late.grpc.start("/etcdserverpb.Maintenance/Status", EmptyMessage())
        try late.grpc.ping()
        resume()
        let status = try #require(try call.receive() as StatusResponse?)
        #expect(status.header.revision >= revision && status.errors.isEmpty)
    }

    private func fill(_ client: OperatorClient) throws {
        try waitUntil("the quota is reached") { try client.failure("KV/Put", Self.put) == .noSpace }
    }

    private func alarms(_ client: OperatorClient) throws -> [AlarmType] {
        (try client.call("Maintenance/Alarm") as AlarmResponse).alarms.map(\.alarm)
    }

    @Test func noSpaceEndsWithACompactionOrAHigherQuota() throws {
        let (cluster, clients) = try KvdCluster.operated(["--quota-backend-bytes", "100000"])
        let (client, http) = (clients[0], try cluster.client(0))
        try fill(client)
        #expect(try alarms(client) == [.noSpace])
        #expect(throws: V3Error.noSpace) { try client.grant(ttl: 5) }
        let status = try client.status()
        #expect(status.errors == ["memberID:\(status.header.memberID) alarm:NOSPACE "])
        #expect(try http.request("GET", "/health").text.contains("ALARM NOSPACE"))
        #expect(try http.request("GET", "/health?exclude=NOSPACE").status == 200)
        #expect(try http.request("GET", "/readyz").status == 200)
        #expect(try http.request("PUT", "/v2/keys/a", form: "value=1").status == 201)
        #expect(
            try client.failure("KV/Compact", CompactionRequest(revision: status.header.revision))
                == nil)
        try waitUntil("the alarm ends") { try alarms(client).isEmpty }
        #expect(try client.failure("KV/Put", Self.put) == nil)

        try fill(client)
        cluster.killNine(0)
        try cluster.start(0, adding: ["--quota-backend-bytes", "200000"])
        try cluster.waitReady()
        let next = try OperatorClient(cluster, 0)
        try waitUntil("the higher quota counts") { try next.failure("KV/Put", Self.put) == nil }
    }

    @Test func automaticCompactionEndsNoSpace() throws {
        let (_, clients) = try KvdCluster.operated(
            ["--quota-backend-bytes=50000", "--auto-compaction-retention=1s"])
        try fill(clients[0])
        try waitUntil("writes go on") { try clients[0].failure("KV/Put", Self.put) == nil }
        #expect(
            try clients[0].failure("KV/Range", RangeRequest(key: [1], revision: 2)) == .compacted)
    }

    @Test func theMetricsHaveEtcdsNames() throws {
        let (cluster, clients) = try KvdCluster.operated(["--client-threads", "2"])
        for client in [clients[0], try OperatorClient(cluster, 0)] {
            #expect(try client.failure("KV/Txn", TxnRequest(success: [.put(Self.put)])) == nil)
            #expect(try client.failure("Lease/LeaseRevoke") == .leaseNotFound)
        }
        try clients[0].grant(ttl: 600)
        let page = try cluster.client(0).request("GET", "/metrics").text.split(separator: "\n")
        let labels =
            #"grpc_method="LeaseRevoke",grpc_service="etcdserverpb.Lease",grpc_type="unary""#
        for line in [
            "grpc_server_started_total{\(labels)} 2",
            #"grpc_server_handled_total{grpc_code="NotFound",\#(labels)} 2"#,
            "grpc_server_handling_seconds_count{\(labels)} 2",
            "etcd_mvcc_put_total 2", "etcd_debugging_mvcc_keys_total 1",
            "etcd_debugging_mvcc_current_revision 3", "etcd_debugging_lease_granted_total 1",
            "etcd_mvcc_db_total_size_in_bytes \(try clients[0].status().dbSize)",
            "etcd_server_quota_backend_bytes \(2 << 30)",
        ] { #expect(page.contains(line[...]), "\(line)") }
        let families = page.filter { $0.hasPrefix("# TYPE") }
        #expect(Set(families).count == families.count)
    }

    @Test func aCorruptAlarmFailsReadinessUntilItIsDisarmed() throws {
        let (cluster, clients) = try KvdCluster.operated()
        var request = AlarmRequest(action: .activate, memberID: 7, alarm: .corrupt)
        #expect(try clients[0].failure("Maintenance/Alarm", request) == nil)
        #expect(try cluster.client(0).request("GET", "/readyz").text.contains("[-]data_corruption"))
        #expect(try cluster.client(0).request("GET", "/livez").status == 200)
        request.action = .deactivate
        #expect(try clients[0].failure("Maintenance/Alarm", request) == nil)
        #expect(try cluster.client(0).request("GET", "/readyz").status == 200)
    }
}
