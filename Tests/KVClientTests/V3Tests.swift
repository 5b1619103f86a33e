import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import Testing

/// The v3 calls against kvd, and against a real etcd 3 if there is one.
@Suite(.ownThreads) struct V3Tests {
    private typealias V3 = KVClient.V3
    private static let servers = [ProcessSupport.executable("kvd"), ExternalPrograms.etcd]
        .compactMap(\.self)
    /// `Scripts/under` cannot change the pace of etcd's clock.
    private static let serversInStep =
        ProcessInfo.processInfo.environment["SHIM_CLOCK_RATE"] == nil ? servers : [servers[0]]

    private func start(_ server: URL = ProcessSupport.executable("kvd"), size: Int = 1) throws
        -> KvdCluster
    {
        let flags = [
            "--heartbeat-interval", "20", "--election-timeout", "200", "--bcrypt-cost", "4",
        ]
        let cluster = try KvdCluster(size: size, extra: flags + ["--enable-v2"], executable: server)
            .started()
        return cluster
    }

    private func client(_ cluster: KvdCluster, _ credentials: KVClient.Credentials? = nil) throws
        -> V3
    {
        let endpoints = cluster.clientPorts.map { "http://127.0.0.1:\($0)" }
        return try KVClient.patient(.init(endpoints: endpoints, credentials: credentials)).v3
    }

    @Test(arguments: servers) func readsAndWritesKeys(_ server: URL) async throws {
        let cluster = try start(server)
        defer { withExtendedLifetime(cluster) {} }
        let (store, binary) = (try client(cluster), V3.Bytes([0x61, 0xff, 0]))
        for (key, value) in [("a1", "z"), ("a2", ""), (binary, binary), ("b", "x")]
            as [(V3.Bytes, V3.Bytes)]
        {
            try await store.put(key, value)
        }
        var put = V3.Put("a1", "y")
        put.returnsPrevious = true
        #expect(try await store.put(put).previous?.value == "z")
        #expect(try await store.value(of: binary) == binary && binary.text == nil)
        #expect(try await store.value(of: "a2") == "")
        #expect(try await store.value(of: "none") == nil)
        #expect(try await store.get(.from("a", before: "")).count == 0)
        var get = V3.Get(.prefix("a"), limit: 1)
        get.sortField = .modRevision
        let oldest = try await store.get(get)
        #expect(oldest.keyValues.map(\.key) == ["a2"] && oldest.hasMore && oldest.count == 3)
        var listed: [V3.Bytes] = []
        for try await page in store.pages(of: .all, size: 3) {
            listed += page.keyValues.map(\.key)
            try await store.delete("b")
            #expect(page.revision == 6)
        }
        #expect(listed == ["a1", "a2", binary, "b"])
        #expect(try await store.get(V3.Get("a1", revision: 2)).keyValues.first?.value == "z")
        try await store.compact(before: 4)
        await #expect(throws: V3ClientError.refused(.compacted)) {
            try await store.get(V3.Get("a1", revision: 2))
        }
        #expect(try await store.delete(.prefix("a"), returnsPrevious: true).previous.count == 3)
    }

    @Test(arguments: servers) func runsTransactionsWithLeases(_ server: URL) async throws {
        let cluster = try start(server)
        defer { withExtendedLifetime(cluster) {} }
        let store = try client(cluster)
        let ttl = Duration.seconds(3600)
        let lease = try await store.grantLease(ttl: ttl - .milliseconds(500))
        for isFirst in [true, false] {
            let result = try await store.transaction(
                if: [.isMissing("k")], then: [.put("k", "v", lease: lease.id)],
                else: [
                    .transaction(
                        if: [.value(of: "k", .equal, "v"), .lease(of: "k", .equal, lease.id)],
                        then: [.get("k")])
                ])
            #expect(result.succeeded == isFirst && result.revision == 2)
            if case .transaction(let nested) = result.results[0] {
                #expect(nested.succeeded)
            } else {
                #expect(isFirst)
            }
        }
        #expect(try await store.lease(lease.id, withKeys: true)?.keys == ["k"])
        #expect(try await store.listLeases() == [lease.id] && lease.ttl == ttl)
        try await store.revokeLease(lease.id)
        #expect(try await store.value(of: "k") == nil)
    }

    @Test(arguments: serversInStep) func aKeptLeaseOutlivesAnother(_ server: URL) async throws {
        let cluster = try start(server)
        defer { withExtendedLifetime(cluster) {} }
        let store = try client(cluster)
        // Other tests can hold all threads of the pool for longer than a lease lasts.
        for seconds in [2, 4, 8, 16, 32, 64] {
            let lease = try await store.grantLease(ttl: .seconds(seconds))
            let keeper = Task { try await store.keepAlive(lease.id) }
            let other = try await store.grantLease(ttl: .seconds(seconds + 1)).id
            try await Task.sleep(for: .seconds(seconds))
            try await Poll.until("the end of a lease") { try await store.lease(other) == nil }
            let wasKept = (try? await store.revokeLease(lease.id)) != nil
            let end = await #expect(throws: V3ClientError.self) { try await keeper.value }
            if case .unreachable? = end { continue }
            #expect(end == .refused(.leaseNotFound))
            if wasKept { return }
        }
        Issue.record("no lease was kept alive")
    }

    @Test(arguments: servers) func aWatchReportsWhatACompactionDropped(_ server: URL) async throws {
        let cluster = try start(server)
        defer { withExtendedLifetime(cluster) {} }
        let store = try client(cluster)
        for value in 2...4 { try await store.put("k", "\(value)") }
        try await store.delete("k")
        try await store.compact(before: 4)
        var events = store.watch("k", after: 1).makeAsyncIterator()
        #expect(try await events.next() == .missed(through: 3))
        guard case .changes(let changes)? = try await events.next() else {
            throw V3ClientError.cancelled
        }
        #expect(changes.map(\.revision) == [4, 5] && changes.map(\.current?.value) == ["4", nil])
    }

    @Test func aWatchResumesOnAnotherMember() async throws {
        let cluster = try start(size: 3)
        let (watcher, writer) = (try client(cluster), try client(cluster))
        var events = watcher.watch(.prefix("k"), after: 1).makeAsyncIterator()
        var revisions: [Int64] = []
        for round in 0..<3 {
            var last: Int64 = 0
            try await Poll.until("a write") {
                last = (try? await writer.put("k", "\(round)").revision) ?? 0
                return last > 0
            }
            while revisions.last ?? 0 < last, case .changes(let changes)? = try await events.next()
            {
                revisions += changes.map(\.revision)
            }
            if round == 0 { cluster.killNine(0) }
        }
        #expect(revisions == Array(2...Int64(revisions.count + 1)) && revisions.count >= 3)
    }

    @Test(arguments: servers) func authenticatesByItself(_ server: URL) async throws {
        let cluster = try start(server)
        let root = try client(cluster, .init(user: "root", password: "r"))
        let permission = V3.Permission(.readWrite, .prefix("app/"))
        for name in ["root", "app"] {
            try await root.createUser(name, password: String(name.prefix(1)))
            try await root.createRole(name)
            try await root.grant(role: name, to: name)
        }
        try await root.grant(permission, to: "app")
        try await root.enableAuth()
        #expect(try await root.permissions(of: "app") == [permission])
        let app = try client(cluster, .init(user: "app", password: "a"))
        try await app.put("app/k", "v")
        // A change of the password ends the user's tokens.
        try await root.setPassword("a", of: "app")
        #expect(try await app.value(of: "app/k") == "v")
        let denied = V3ClientError.refused(.permissionDenied)
        await #expect(throws: denied) { try await app.put("other", "v") }
        await #expect(throws: denied) { for try await _ in app.watch("other") {} }
        let wrong = try client(cluster, .init(user: "app", password: "b"))
        await #expect(throws: V3ClientError.refused(.authenticationFailed)) {
            try await wrong.get("app/k")
        }
        cluster.killNine(0)
        guard
            case .unreachable? = await #expect(
                throws: V3ClientError.self, performing: { try await app.get("k") })
        else {
            throw V3ClientError.cancelled
        }
    }

    @Test func aWriteThatTimesOutIsNotRepeated() async throws {
        let cluster = try start()
        defer { withExtendedLifetime(cluster) {} }
        let port = cluster.clientPorts[0]
        var configuration = KVClient.Configuration(endpoints: [
            "http://127.0.0.1:\(port)", "http://localhost:\(port)",
        ])
        configuration.answerTimeout = .milliseconds(300)
        let impatient = try KVClient.patient(configuration).v3
        cluster.members[0]?.kill(SIGSTOP)
        let error = await #expect(throws: V3ClientError.self) { try await impatient.put("k", "v") }
        cluster.members[0]?.kill(SIGCONT)
        #expect(
            error?.description.hasPrefix("the write may or may not be applied: http://127.0.0.1")
                == true)
    }
}
