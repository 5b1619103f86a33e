import ClientSupport
import Foundation
import KVClient
import NIOCore
import ProcessSupport
import Synchronization
import TestSupport
import Testing

/// The client's behaviour while members stop and restart.
@Suite(.serialized, .ownThreads) struct FailoverTests {
    private func client(_ cluster: KvdCluster, _ members: Int...) throws -> KVClient {
        try KVClient.patient(
            endpoints: members.map { "http://127.0.0.1:\(cluster.clientPorts[$0])" })
    }

    private func startEtcd() throws -> KvdCluster {
        let etcd = try #require(ExternalPrograms.etcd)
        return try KvdCluster(size: 1, extra: ["--enable-v2"], executable: etcd).started()
    }

    @Test func failsOverToTheNextMember() async throws {
        let cluster = try KvdCluster(size: 3).started()
        // The client is configured with one member, and discovers the others.
        let client = try client(cluster, 0)
        try await client.set("/a", to: "1")
        try await client.refreshEndpoints()
        #expect(client.endpoints.count == 3)
        cluster.killNine(0)
        var value: String?
        for _ in 0..<100 where value == nil {
            // The client does not repeat a write that was in flight.
            do throws(KVClientError) {
                try await client.set("/a", to: "2")
                value = try await client.value(of: "/a", quorum: true)
            } catch { try await Task.sleep(for: .milliseconds(50)) }
        }
        #expect(value == "2")
    }

    @Test func aWatchResumesOnAnotherMember() async throws {
        let cluster = try KvdCluster(size: 3).started()
        let watcher = try client(cluster, 0, 1, 2)
        let writer = try client(cluster, 1, 2, 0)
        let start = try await writer.set("/w/start", to: "").storeIndex
        let reading = Task(executorPreference: OwnThreads.executor) { () -> [String] in
            var values: [String] = []
            for try await event in watcher.watch("/w", recursive: true, after: start) {
                guard case .change(let change) = event else {
                    values.append("missed")
                    continue
                }
                values.append(change.node.value ?? "")
                if values.last == "end" { break }
            }
            return values
        }
        var expected: [String] = []
        for number in 0..<60 {
            if number == 20 { cluster.killNine(0) }
            if number == 40 { try cluster.start(0) }
            expected.append("\(number)")
            try await write("\(number)", writer)
        }
        try await write("end", writer)
        // A write whose response was lost appears twice.
        let values = try await reading.value.reduce(into: [String]()) {
            if $0.last != $1 { $0.append($1) }
        }
        #expect(values == expected + ["end"])
    }

    private func write(_ value: String, _ client: KVClient) async throws {
        for _ in 0..<200 {
            do throws(KVClientError) {
                try await client.set("/w/key", to: value)
                return
            } catch { try await Task.sleep(for: .milliseconds(50)) }
        }
        Issue.record("no write in time")
    }

    @Test func aWatchResumesAfterARestart() async throws {
        let cluster = try KvdCluster(size: 1).started()
        let client = try client(cluster, 0)
        let reading = Task(executorPreference: OwnThreads.executor) { () -> [String] in
            var values: [String] = []
            for try await event in client.watch("/key") {
                if case .change(let change) = event { values.append(change.node.value ?? "") }
                if values.last == "after" { break }
            }
            return values
        }
        // The watch reports only changes after its start, so the test waits for it.
        try waitUntil("a watch") {
            let stats = try cluster.client(0).request("GET", "/v2/stats/store").json
            return stats["watchers"] as? Int ?? 0 > 0
        }
        try await client.set("/key", to: "before")
        try cluster.restart(0)
        try await client.set("/key", to: "after")
        #expect(try await reading.value == ["before", "after"])
    }

    @Test func aWatchLearnsOfOtherMembers() async throws {
        let cluster = try KvdCluster(size: 3).started()
        let watcher = try client(cluster, 0)
        let writer = try client(cluster, 1, 2)
        let start = try await writer.set("/w/start", to: "").storeIndex
        // Members publish their client URLs a moment after their start.
        try await Poll.until("all client URLs") {
            try await writer.listMembers().allSatisfy { !$0.clientURLs.isEmpty }
        }
        var events = watcher.watch("/w", recursive: true, after: start).makeAsyncIterator()
        try await write("1", writer)
        _ = try await events.next()
        try await Poll.until("the other members") { watcher.endpoints.count == 3 }
        cluster.killNine(0)
        try await write("2", writer)
        guard case .change(let change)? = try await events.next() else {
            Issue.record("no change")
            return
        }
        #expect(change.node.value == "2")
    }

    /// etcd's proxy passes a stream on only when it has ended.
    @Test(.enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
    func aWatchWorksBehindABufferingProxy() async throws {
        let cluster = try KvdCluster(size: 1).started()
        let port = try FreePorts.take(1)[0]
        let url = "http://127.0.0.1:\(port)"
        let proxy = try KvdProcess(
            executable: try #require(ExternalPrograms.etcd),
            arguments: [
                "--proxy", "on", "--data-dir", cluster.folder.path("proxy"),
                "--listen-client-urls", url, "--initial-cluster",
                "m1=http://127.0.0.1:\(cluster.peerPorts[0])",
            ], clientPort: port, logPath: cluster.folder.path("proxy.log"))
        let client = try KVClient.patient(endpoints: [url])
        try await Poll.until("the proxy") { (try? await client.set("/w/a", to: "0")) != nil }

        let reading = Task(executorPreference: OwnThreads.executor) { () -> [String] in
            var values: [String] = []
            for try await event in client.watch("/w", recursive: true) {
                if case .change(let change) = event { values.append(change.node.value ?? "") }
                if values.count == 3 { break }
            }
            return values
        }
        try await Poll.until("a watch") {
            let stats = try cluster.client(0).request("GET", "/v2/stats/store").json
            return stats["watchers"] as? Int ?? 0 > 0
        }
        for value in ["1", "2", "3"] { try await client.set("/w/a", to: value) }
        #expect(try await reading.value == ["1", "2", "3"])
        #expect(proxy.isRunning)
    }

    /// etcd drops the watcher of a slow client, and leaves its connection open.
    @Test(.enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
    func aWatchResumesWhenEtcdStopsItsStream() async throws {
        let etcd = try startEtcd()
        defer { withExtendedLifetime(etcd) {} }
        let client = try client(etcd, 0)
        let start = try await client.set("/w", to: "").storeIndex
        var written = [try await client.set("/w", to: "").storeIndex]
        var events = client.watch("/w", after: start).makeAsyncIterator()
        _ = try await events.next()

        let (writer, form) = (try etcd.client(0), "value=" + String(repeating: "x", count: 30_000))
        repeat {
            try #require(written.count < 1000, "etcd still serves the stream")
            let node = try writer.request("PUT", "/v2/keys/w", form: form).json["node"]
            written.append(try #require((node as? [String: Any])?["modifiedIndex"] as? UInt64))
        } while try writer.request("GET", "/v2/stats/store").json["watchers"] as? Int != 0

        let seen = Mutex<[UInt64]>([])
        let reading = Task(executorPreference: OwnThreads.executor) {
            while case .change(let change)? = try await events.next() {
                seen.withLock { $0.append(change.node.modifiedIndex) }
            }
        }
        defer { reading.cancel() }
        try await Poll.until("the last event") { seen.withLock { $0.last } == written.last }
        #expect(seen.withLock { $0 } == Array(written.dropFirst()))
    }

    @Test(.enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
    func aWatchOmitsHiddenKeysOfEtcdsHistory() async throws {
        let etcd = try startEtcd()
        defer { withExtendedLifetime(etcd) {} }
        let client = try client(etcd, 0)
        let start = try await client.set("/_w/first", to: "").storeIndex
        for key in ["/_w/_a", "/_w/b/_c/d", "/_w/e_"] { try await client.set(key, to: "") }
        var events = client.watch("_w/", recursive: true, after: start).makeAsyncIterator()
        guard case .change(let change)? = try await events.next() else {
            Issue.record("no change")
            return
        }
        #expect(change.node.key == "/_w/e_")
    }

    @Test func aWatchReportsMissedEvents() async throws {
        let cluster = try KvdCluster(
            size: 1,
            extra: [
                "--heartbeat-interval", "20", "--election-timeout", "200", "--history-events",
                "100",
            ]
        ).started()
        let client = try client(cluster, 0)
        let start = try await client.set("/key", to: "0").storeIndex
        for number in 1...150 { try await client.set("/key", to: "\(number)") }
        var events = client.watch("/key", after: start).makeAsyncIterator()
        guard case .missed(let index)? = try await events.next() else {
            Issue.record("nothing was missed")
            return
        }
        #expect(index == start + 150)
        try await client.set("/key", to: "new")
        guard case .change(let change)? = try await events.next() else {
            Issue.record("no change")
            return
        }
        #expect(change.node.value == "new")
    }

    /// The member has no quorum, so it holds the write until it is killed.
    @Test(arguments: ["http", "https"])
    func aWriteThatMayHaveArrivedIsNotRepeated(scheme: String) async throws {
        let other = try KvdCluster(size: 1).started()
        let authority = try TestAuthority("ca", in: other.folder.path("ca"))
        let server = try authority.issue("m1")
        var own = try MemberSetup("a", in: other.folder)
        let url = "\(scheme)://127.0.0.1:\(try FreePorts.take(1)[0])"
        let listened = "\(url),\(own.clientURL)"
        own.clientURL = url
        let member = try own.start(
            .new([own, MemberSetup("b", in: other.folder)]),
            adding: [
                "--listen-client-urls", listened, "--election-timeout", "30000", "--cert-file",
                server.certificate, "--key-file", server.key,
            ])
        func metrics() -> String {
            (try? HTTPConnection(port: member.clientPort).request("GET", "/metrics").text) ?? ""
        }
        try await Poll.until("the member") { !metrics().isEmpty }
        var configuration = KVClient.Configuration(
            endpoints: [url, "http://127.0.0.1:\(other.clientPorts[0])"],
            tls: TLSFiles(trustedAuthorities: authority.certificate))
        configuration.learnsMembers = false
        let client = try KVClient.patient(configuration)
        let writing = Task(executorPreference: OwnThreads.executor) {
            try await client.set("/once", to: "1")
        }
        try await Poll.until("the write") {
            metrics().contains(#"etcd_http_received_total{method="PUT"} 1"#)
        }
        member.kill(SIGKILL)
        let error = await #expect(throws: KVClientError.self) { try await writing.value }
        if case .outcomeUnknown? = error {} else { Issue.record("\(String(describing: error))") }
        #expect(try await client.value(of: "/once") == nil)
    }

    @Test func authenticatesWithCertificatesAndUsers() async throws {
        let folder = try TemporaryDirectory()
        let authority = try TestAuthority("ca", in: folder.path("ca"))
        let (server, own) = (try authority.issue("m1"), try authority.issue("client"))
        var setup = try MemberSetup(in: folder)
        let url = "https://127.0.0.1:\(setup.clientPort)"
        setup.clientURL = url
        let member = try setup.start(adding: [
            "--cert-file", server.certificate, "--key-file", server.key,
            "--trusted-ca-file", authority.certificate, "--client-cert-auth",
        ])
        let files = TLSFiles(
            trustedAuthorities: authority.certificate, certificate: own.certificate, key: own.key)
        let guest = try KVClient.patient(KVClient.Configuration(endpoints: [url], tls: files))
        for _ in 0..<400 {
            if (try? await guest.set("/a", to: "1")) != nil { break }
            #expect(member.isRunning)
            try await Task.sleep(for: .milliseconds(50))
        }
        try await guest.createUser("root", password: "pass:word")
        try await guest.createRole("reader")
        try await guest.grant(read: ["/a"], to: "reader")
        try await guest.createUser("bob", password: "b")
        try await guest.grant(["reader"], to: "bob")
        #expect(try await guest.user("bob").roles == ["reader"])
        #expect(try await guest.role("reader").readable == ["/a"])
        try await guest.enableAuth()

        let root = try KVClient.patient(
            KVClient.Configuration(
                endpoints: [url],
                credentials: KVClient.Credentials(user: "root", password: "pass:word"),
                tls: files))
        #expect(try await root.isAuthEnabled())
        #expect(try await root.listUsers().map(\.name) == ["bob", "root"])
        try await root.revoke(read: ["/*"], write: ["/*"], from: "guest")
        let bob = try KVClient.patient(
            KVClient.Configuration(
                endpoints: [url], credentials: KVClient.Credentials(user: "bob", password: "b"),
                tls: files))
        #expect(try await bob.value(of: "/a") == "1")
        do throws(KVClientError) {
            try await bob.set("/a", to: "2")
            Issue.record("bob may not write")
        } catch { #expect(error.code == .unauthorized) }

        let stranger = try KVClient.patient(endpoints: [url])
        do throws(KVClientError) {
            _ = try await stranger.get("/a")
            Issue.record("the certificate is not trusted")
        } catch {
            guard case .unreachable = error else {
                Issue.record("\(error)")
                return
            }
        }
        #expect(throws: KVClientError.self) {
            try KVClient(
                KVClient.Configuration(
                    endpoints: [url], tls: TLSFiles(trustedAuthorities: "/nosuch")))
        }
    }

    /// The member has lost power after it got a write, which must not go to another member.
    @Test func aHostThatBecomesUnreachableMayHaveTheRequest() {
        let error = IOError(errnoCode: EHOSTUNREACH, reason: "read")
        #expect(TransportError(error, elapsed: .seconds(3)).isUnsent)
        #expect(!TransportError(error, elapsed: .seconds(60)).isUnsent)
    }
}
