import Foundation
import ProcessSupport
import TestSupport
import Testing
import V3Model

@Suite(.serialized) struct LockTests {
    private static let name = Array("n".utf8)

    @Test func contendersOfAllMembersGetALockInTheirOrder() throws {
        let server = try KeysCluster(size: 3, ["--client-threads", "2"])
        let clients = try (0..<4).map { try server.connect($0 % 3) }
        let calls = try clients.enumerated().map { number, client in
            let lease = try client.grant(Int64(40 - number))
            return try client.contend(
                "/v3lockpb.Lock/Lock", LockRequest(name: Self.name, lease: lease))
        }
        let first: LockResponse = try next(of: calls[0])
        #expect(first.key == Array("n/28".utf8))
        // A contender that gives up leaves the queue, and one whose lease ends is told so.
        calls[1].cancel()
        try waitUntil("three contenders") {
            try server.keys.range(RangeRequest(prefix: "n/")).count == 3
        }
        try server.keys.revoke(38)
        #expect(throws: V3Error(code: 2, message: "mutex: session is expired")) {
            let _: LockResponse = try next(of: calls[2])
        }
        let unlocked: UnlockResponse = try server.keys.grpc.call(
            "/v3lockpb.Lock/Unlock", UnlockRequest(key: first.key))
        let last: LockResponse = try next(of: calls[3])
        #expect(last.key == Array("n/25".utf8) && last.header.revision == unlocked.header.revision)
    }

    @Test func aCancelledCallLeavesTheQueueAfterAChangeOfUsers() throws {
        let server = try KeysCluster(["--bcrypt-cost", "4"])
        let keys = server.keys
        func auth(_ method: String, _ request: some WireMessage) throws {
            let _: HeaderResponse = try keys.grpc.call("/etcdserverpb.Auth/" + method, request)
        }
        try auth("UserAdd", AuthUserAddRequest(name: "root", password: "p"))
        try auth("UserGrantRole", AuthUserGrantRoleRequest(user: "root", role: "root"))
        try auth("AuthEnable", EmptyMessage())
        let login: AuthenticateResponse = try keys.grpc.call(
            "/etcdserverpb.Auth/Authenticate", AuthenticateRequest(name: "root", password: "p"))
        keys.grpc.metadata["token"] = login.token
        let calls = try [1, 2].map {
            try keys.contend(
                "/v3lockpb.Lock/Lock", LockRequest(name: Self.name, lease: keys.grant($0)))
        }
        try auth("RoleAdd", AuthRoleAddRequest(name: "other"))
        calls[1].cancel()
        try waitUntil("one contender") { try keys.range(RangeRequest(prefix: "n/")).count == 1 }
    }

    @Test func aDeletedUserGetsNoLockAndSeesNoLeader() throws {
        let server = try KeysCluster(["--bcrypt-cost", "4"])
        let (root, ann) = (server.keys, try server.connect())
        func auth(_ method: String, _ request: some WireMessage) throws {
            let _: HeaderResponse = try root.grpc.call("/etcdserverpb.Auth/" + method, request)
        }
        for name in ["root", "ann"] {
            try auth("UserAdd", AuthUserAddRequest(name: name, password: "p"))
            try auth("UserGrantRole", AuthUserGrantRoleRequest(user: name, role: "root"))
        }
        try auth("AuthEnable", EmptyMessage())
        for (client, name) in [(root, "root"), (ann, "ann")] {
            let login: AuthenticateResponse = try client.grpc.call(
                "/etcdserverpb.Auth/Authenticate", AuthenticateRequest(name: name, password: "p"))
            client.grpc.metadata["token"] = login.token
        }
        let path = "/v3lockpb.Lock/Lock"
        let held: LockResponse = try root.grpc.call(path, LockRequest(name: Self.name))
        let waiting = try ann.contend(path, LockRequest(name: Self.name, lease: ann.grant(2)))
        let observer = try ann.grpc.open("/v3electionpb.Election/Observe")
        try observer.send(LeaderRequest(name: Self.name))
        _ = try observer.receiveBytes()
        try auth("UserDelete", AuthUserDeleteRequest(name: "ann"))
        let _: UnlockResponse = try root.grpc.call(
            "/v3lockpb.Lock/Unlock", UnlockRequest(key: held.key))
        for stream in [waiting, observer] {
            #expect(throws: V3Error.self) { try stream.receiveBytes() }
        }
        try waitUntil("an empty queue") { try root.range(RangeRequest(prefix: "n/")).count == 0 }
    }

    /// The first member is paused, so it learns of the cancellation after the retry has the lock.
    @Test func aCancelledCallDoesNotTakeTheLockFromItsRetry() throws {
        let server = try KeysCluster(size: 3)
        let (first, other, path) = (server.keys, try server.connect(1), "/v3lockpb.Lock/Lock")
        let held: LockResponse = try other.grpc.call(path, LockRequest(name: Self.name))
        let request = LockRequest(name: Self.name, lease: try first.grant(7))
        let cancelled = try first.contend(path, request)
        let member = try #require(server.cluster.members[0])
        member.kill(SIGSTOP)
        cancelled.cancel()
        try waitUntil("a leader among the others") { (try? other.put("probe")) != nil }
        let _: UnlockResponse = try other.grpc.call(
            "/v3lockpb.Lock/Unlock", UnlockRequest(key: held.key))
        let retry: LockResponse = try other.grpc.call(path, request)
        member.kill(SIGCONT)
        try waitUntil("a write behind the deletion") { (try? first.put("probe")) != nil }
        #expect(try first.range(RangeRequest(key: retry.key)).count == 1)
    }

    /// A cluster with a slow follower, in which another lease holds the lock.
    private struct Race {
        let proxy: PeerProxy
        let clients: [KeysClient]
        /// From the slow follower to the leader.
        let link: Link
        let held: LockResponse
        let request: LockRequest
        let path = "/v3lockpb.Lock/Lock"

        var leader: KeysClient { clients[link.to] }
        var slow: KeysClient { clients[link.from] }
        var count: Int64 { get throws { try leader.range(RangeRequest(prefix: "n/")).count } }

        static func run(size: Int = 3, _ body: (Race) throws -> Void) throws {
            let proxy = try PeerProxy()
            defer { proxy.stop() }
            let (cluster, clients, link) = try proxy.startCluster(size: size)
            let leader = clients[link.to]
            let race = try Race(
                proxy: proxy, clients: clients, link: link,
                held: leader.grpc.call("/v3lockpb.Lock/Lock", LockRequest(name: name)),
                request: LockRequest(name: name, lease: leader.grant(7)))
            try withExtendedLifetime(cluster) { try body(race) }
        }

        /// Cancels a call of the slow follower. Its deletion waits on the link.
        func cancelLate(_ call: GRPCStream, holding others: [Link: LinkRule] = [:]) throws {
            proxy.set(others.merging([link: LinkRule(.held)]) { $1 })
            call.cancel()
            _ = try slow.range(RangeRequest(key: held.key, serializable: true))
        }

        func unlock() throws {
            let _: UnlockResponse = try leader.grpc.call(
                "/v3lockpb.Lock/Unlock", UnlockRequest(key: held.key))
        }

        func deliverDeletion() throws {
            proxy.set([:])
            try slow.put("behind the deletion")
        }
    }

    /// Two calls wait with one lease. The deletion of the later one arrives after the unlock.
    @Test func aCancelledCallDoesNotTakeTheLockFromTheKeysCreator() throws {
        try Race.run { race in
            let creator = try race.leader.contend(race.path, race.request)
            let cancelled = try race.slow.grpc.start(race.path, race.request)
            try race.slow.waitForClaims(1)
            try race.cancelLate(cancelled)
            try race.unlock()
            let _: LockResponse = try next(of: creator)
            try race.deliverDeletion()
            #expect(try race.count == 1)
        }
    }

    /// The retry keeps the place, and leaves it when it is cancelled too.
    @Test func aLateDeletionLeavesTheKeyToARetryThatWaits() throws {
        try Race.run { race in
            try race.cancelLate(race.slow.contend(race.path, race.request))
            let retry = try race.leader.grpc.start(race.path, race.request)
            try race.leader.waitForClaims(1)
            try race.deliverDeletion()
            #expect(try race.count == 2)
            retry.cancel()
            try waitUntil("one contender") { try race.count == 1 }
        }
    }

    /// The creator's member lags, and learns of the other call's write together with the unlock.
    @Test func aCallThatNeverWaitedKeepsItsLock() throws {
        try Race.run(size: 5) { race in
            let lag = Link(from: race.link.to, to: (race.link.to + 2) % 5)
            try race.clients[lag.to].put("caught up")
            race.proxy.set([lag: LinkRule(.held)])
            let creator = try race.clients[lag.to].grpc.start(race.path, race.request)
            try race.leader.waitForClaims(0)
            let cancelled = try race.slow.grpc.start(race.path, race.request)
            try race.slow.waitForClaims(1)
            try race.cancelLate(cancelled, holding: [lag: LinkRule(.held)])
            try race.unlock()
            race.proxy.set([race.link: LinkRule(.held)])
            let _: LockResponse = try next(of: creator)
            try race.deliverDeletion()
            #expect(try race.count == 1)
        }
    }

    /// etcd's client contends with such a transaction. Its answer is written after its handler.
    @Test func aMemberWithAnAuditLogAnswersAWriteThatReads() throws {
        let folder = try TemporaryDirectory()
        let server = try KeysCluster(size: 1, ["--audit-log", folder.path("audit")])
        let client = try server.connect(0)
        for size in [1, 500_000] {
            let put = PutRequest(key: Self.name, value: Array(repeating: 7, count: size))
            let request = TxnRequest(success: [.put(put), .range(RangeRequest(key: Self.name))])
            let response: TxnResponse = try client.grpc.call("/etcdserverpb.KV/Txn", request)
            #expect(response.responses.count == 2)
            #expect(try client.range(RangeRequest(key: Self.name)).kvs.first?.value.count == size)
        }
    }

    @Test func aLockWithoutALeaseGetsOne() throws {
        let keys = try KeysCluster().keys
        let lock: LockResponse = try keys.grpc.call(
            "/v3lockpb.Lock/Lock", LockRequest(name: Self.name))
        let kv = try #require(keys.range(RangeRequest(key: lock.key)).kvs.first)
        #expect(kv.lease > 0 && kv.name == "n/" + String(kv.lease, radix: 16))
    }

    @Test func anObserverSeesEachLeaderAndItsValues() throws {
        let keys = try KeysCluster().keys
        let service = "/v3electionpb.Election/"
        let observer = try keys.grpc.open(service + "Observe")
        try observer.send(LeaderRequest(name: Self.name))
        observer.closeSending()
        func observed() throws -> ArraySlice<UInt8>? {
            (try next(of: observer) as LeaderResponse).kv?.value
        }
        let campaigns = try [1, 2].map { (number: UInt8) in
            let lease = try keys.grant(Int64(number))
            return try keys.contend(
                service + "Campaign",
                CampaignRequest(name: Self.name, lease: lease, value: [number]))
        }
        let first = (try next(of: campaigns[0]) as CampaignResponse).leader
        #expect(first == LeaderKey(name: Self.name, key: Array("n/1".utf8), rev: 2, lease: 1))
        #expect(try observed() == [1])
        let proclamation = ProclaimRequest(leader: first, value: [9])
        let _: ProclaimResponse = try keys.grpc.call(service + "Proclaim", proclamation)
        #expect(try observed() == [9])
        let _: ResignResponse = try keys.grpc.call(service + "Resign", ResignRequest(leader: first))
        #expect(try (next(of: campaigns[1]) as CampaignResponse).leader?.lease == 2)
        #expect(try observed() == [2])
        let leader: LeaderResponse = try keys.grpc.call(
            service + "Leader", LeaderRequest(name: Self.name))
        #expect(leader.kv?.name == "n/2")
        #expect(throws: V3Error(code: 2, message: "election: not leader")) {
            let _: ProclaimResponse = try keys.grpc.call(service + "Proclaim", proclamation)
        }
    }

    private func next<Response: WireMessage>(of stream: GRPCStream) throws -> Response {
        let response: Response? = try stream.receive(timeout: .seconds(30))
        return try #require(response)
    }
}

extension KeysClient {
    fileprivate func grant(_ id: Int64) throws -> Int64 {
        let request = LeaseGrantRequest(ttl: 600, id: id)
        return (try grpc.call("/etcdserverpb.Lease/LeaseGrant", request) as LeaseGrantResponse).id
    }

    /// Waits until the key of lease 7 was written again so many times.
    fileprivate func waitForClaims(_ count: Int64) throws {
        let local = RangeRequest(key: Array("n/7".utf8), serializable: true)
        try waitUntil("the retry's write") { try range(local).kvs.first?.version == 1 + count }
    }

    fileprivate func revoke(_ id: Int64) throws {
        let _: HeaderResponse = try grpc.call(
            "/etcdserverpb.Lease/LeaseRevoke", LeaseRevokeRequest(id: id))
    }

    /// Starts a call, and waits until its key stands in the queue.
    fileprivate func contend(_ path: String, _ request: some WireMessage) throws -> GRPCStream {
        let before = try range(RangeRequest(prefix: "n/")).count
        let stream = try grpc.open(path)
        try stream.send(request)
        stream.closeSending()
        try waitUntil("a new contender") { try range(RangeRequest(prefix: "n/")).count > before }
        return stream
    }
}
