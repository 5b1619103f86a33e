import ProcessSupport
import TestSupport
import Testing
import V3Model

@Suite struct LeaseServiceTests {
    private func renew(_ id: Int64, on stream: GRPCStream) throws -> Int64? {
        try stream.send(LeaseKeepAliveRequest(id: id))
        return (try stream.receive() as LeaseKeepAliveResponse?)?.ttl
    }

    @Test func grantsListsAndRevokes() throws {
        let (cluster, clients) = try KvdCluster.operated()
        let client = clients[0]
        // Reads leave v3 off, and with it the form of answers.
        #expect(try renew(5, on: client.keepAlives()) == 0 && client.timeToLive(5).ttl == -1)
        #expect(try cluster.client(0).request("GET", "/health").text == #"{"health": "true"}"#)
        let chosen = try client.grant(ttl: 600)
        #expect(chosen.id > 0 && chosen.ttl == 600 && chosen.header.memberID != 0)
        #expect(try cluster.client(0).request("GET", "/health").text.contains("reason"))
        try client.grant(ttl: 300, id: -5)
        #expect(throws: V3Error.leaseExists) { try client.grant(ttl: 9, id: -5) }
        #expect(throws: V3Error.leaseTTLTooLarge) { try client.grant(ttl: 9_000_000_001) }
        let longest = try client.grant(ttl: 9_000_000_000)
        let list: LeaseLeasesResponse = try client.call("Lease/LeaseLeases")
        #expect(list.leases.map(\.id) == [-5, chosen.id, longest.id])

        #expect(try client.failure("KV/Put", PutRequest(key: [1], lease: -5)) == nil)
        let left = try client.timeToLive(-5)
        #expect((200...300).contains(left.ttl) && left.grantedTTL == 300 && left.keys == [[1]])
        #expect(try client.failure("Lease/LeaseRevoke", LeaseRevokeRequest(id: -5)) == nil)
        #expect(
            try client.failure("Lease/LeaseRevoke", LeaseRevokeRequest(id: -5)) == .leaseNotFound)
        #expect((try client.call("KV/Range", RangeRequest(key: [1])) as RangeResponse).count == 0)
        #expect(try client.grant(ttl: -1).ttl == 1)
    }

    @Test func aStreamAnswersInOrderAndEndsAfterItsRequests() throws {
        let (_, clients) = try KvdCluster.operated(size: 3, ["--client-threads", "2"])
        try clients[0].grant(ttl: 100, id: 3)
        for client in clients {
            let stream = try client.keepAlives()
            let ids = (0..<1500).map { Int64($0 % 5) }
            for id in ids { try stream.send(LeaseKeepAliveRequest(id: id)) }
            stream.closeSending()
            var answers: [LeaseKeepAliveResponse] = []
            while let answer: LeaseKeepAliveResponse = try stream.receive() {
                answers.append(answer)
            }
            #expect(answers.map(\.id) == ids)
            #expect(answers.allSatisfy { $0.ttl == ($0.id == 3 ? 100 : 0) })
        }
    }

    @Test func aRenewedLeaseOutlastsItsLeaderAndThenExpires() throws {
        let (cluster, clients) = try KvdCluster.operated(size: 3)
        let lease = try clients[0].grant(ttl: 5).id
        let statuses = try clients.map { try $0.status() }
        let leader = try #require(statuses.firstIndex { $0.leader == $0.header.memberID })
        let follower = clients[(leader + 1) % 3]
        let stream = try follower.keepAlives()
        #expect(try renew(lease, on: stream) == 5)
        cluster.killNine(leader)
        let sentAt = ContinuousClock.now
        #expect(try renew(lease, on: stream) == 5)
        try waitUntil("the lease expires") { try follower.timeToLive(lease).ttl == -1 }
        #expect(ContinuousClock.now - sentAt >= .seconds(5))
    }

    @Test func aStreamThatNeedsALeaderEndsWithoutOne() throws {
        let (cluster, clients) = try KvdCluster.operated(size: 2)
        clients[0].grpc.metadata["hasleader"] = "true"
        let stream = try clients[0].keepAlives()
        #expect(try renew(1, on: stream) == 0)
        cluster.killNine(1)
        #expect(throws: V3Error.noLeader) { try stream.receive() as LeaseKeepAliveResponse? }
        #expect(try OperatorClient(cluster, 0).status().errors == ["etcdserver: no leader"])
    }
}
