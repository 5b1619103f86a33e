import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

/// Tests the keys API of a real member through the client.
@Suite(.serialized, .ownThreads) struct KeyTests {
    private let cluster: KvdCluster
    private let client: KVClient

    init() throws {
        cluster = try KvdCluster(size: 1).started()
        client = try KVClient.patient(endpoints: ["http://127.0.0.1:\(cluster.clientPorts[0])"])
    }

    /// Returns the error code with which `body` is refused, or nil if it succeeds.
    private func code(
        _ body: () async throws(KVClientError) -> Void
    ) async -> EtcdError.Code? {
        do throws(KVClientError) { try await body() } catch { return error.code }
        return nil
    }

    @Test func concurrentRequestsReuseConnections() async throws {
        var configuration = KVClient.Configuration(
            endpoints: ["http://127.0.0.1:\(cluster.clientPorts[0])"])
        configuration.learnsMembers = false
        let client = try KVClient.patient(configuration)
        try await client.set("/a", to: "1")
        for _ in 0..<30 {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<16 { group.addTask { _ = try await client.get("/a") } }
                try await group.waitForAll()
            }
        }
        let metrics = try cluster.client(0).request("GET", "/metrics").text
        let connections = try #require(metrics.firstMatch(of: /\nkvd_client_connections (\d+)/)?.1)
        // The request for the metrics has a connection, too.
        #expect((2...17).contains(try #require(Int(connections))))
    }

    @Test func valuesRoundTrip() async throws {
        for (key, value) in [
            ("/a", "1"), ("/grün und/50%;,+?#&=", "größer > <kleiner>\n\"\\\u{1}"), ("/empty", ""),
            ("relative", "x"),
        ] {
            let response = try await client.set(key, to: value)
            #expect(response.action == .set)
            #expect(try await client.value(of: key) == value, "\(key)")
        }
        #expect(try await client.value(of: "/nothing") == nil)
        #expect(
            await code { () async throws(KVClientError) in _ = try await client.get("/nothing") }
                == .keyNotFound)
    }

    @Test func conditionalWritesCheckTheirConditions() async throws {
        let made = try await client.create("/lock", value: "me")
        #expect(made.action == .create && made.previousNode == nil)
        #expect(
            await code { () async throws(KVClientError) in
                try await client.create("/lock", value: "you")
            }
                == .keyExists)
        #expect(
            await code { () async throws(KVClientError) in try await client.update("/none", to: "x")
            }
                == .keyNotFound)
        #expect(
            await code { () async throws(KVClientError) in
                try await client.compareAndSwap("/lock", .value("you"), to: "x")
            } == .compareFailed)
        let swapped = try await client.compareAndSwap("/lock", .value("me"), to: "still me")
        #expect(swapped.previousNode?.value == "me")
        let again = try await client.compareAndSwap(
            "/lock", .modifiedIndex(swapped.node.modifiedIndex), to: "me again")
        #expect(
            await code { () async throws(KVClientError) in
                try await client.delete("/lock", if: .modifiedIndex(swapped.node.modifiedIndex))
            } == .compareFailed)
        let deleted = try await client.delete(
            "/lock", if: .modifiedIndex(again.node.modifiedIndex))
        #expect(deleted.isRemoval)
    }

    @Test func appliesTTLs() async throws {
        let set = try await client.set("/short", to: "1", ttl: .milliseconds(499_500))
        #expect(set.node.secondsToLive == 500)
        let expiration = try #require(set.node.expiration)
        #expect(abs(expiration.timeIntervalSinceNow - 500) < 60)
        let refreshed = try await client.refresh("/short", ttl: .seconds(900), if: .value("1"))
        #expect(refreshed.node.value == "1" && refreshed.node.secondsToLive == 900)
        let updated = try await client.update("/short", to: "2")
        #expect(updated.node.secondsToLive == nil && updated.node.expiration == nil)
    }

    @Test func managesDirectories() async throws {
        try await client.createDirectory("/d/inner", ttl: .seconds(500))
        let first = try await client.createInOrder(in: "/d/queue", value: "one")
        let second = try await client.createInOrder(in: "/d/queue", value: "two")
        #expect(first.node.key < second.node.key)
        let listing = try await client.get("/d").node
        #expect(listing.isDirectory && listing.children.map(\.key) == ["/d/inner", "/d/queue"])
        let tree = try await client.tree("/d").node
        #expect(tree.children.last?.children.map(\.value) == ["one", "two"])
        #expect(
            await code { () async throws(KVClientError) in try await client.deleteDirectory("/d") }
                == .directoryNotEmpty)
        #expect(
            await code { () async throws(KVClientError) in try await client.delete("/d") }
                == .notAFile)
        try await client.updateDirectory("/d/inner", ttl: nil)
        #expect(try await client.get("/d/inner").node.secondsToLive == nil)
        try await client.deleteDirectory("/d", recursive: true)
        #expect(try await client.value(of: "/d/queue") == nil)
    }

    @Test func listsADirectoryInPages() async throws {
        for number in 100..<125 { try await client.set("/many/\(number)", to: "x") }
        var sizes: [Int] = []
        var keys: [String] = []
        for try await page in client.pages(of: "/many", size: 10) {
            sizes.append(page.count)
            keys += page.map(\.key)
            // This key is written during the listing, so it is on no page.
            try await client.set("/many/999", to: "x")
        }
        #expect(sizes == [10, 10, 5])
        #expect(keys == (100..<125).map { "/many/\($0)" })
    }

    @Test func reportsStatusAndMembers() async throws {
        let members = try await client.listMembers()
        #expect(members.map(\.name) == ["m1"])
        #expect(try await client.leader() == members.first)
        #expect(await client.isHealthy())
        let status = try await client.status(of: client.endpoints[0])
        #expect(status.name == "m1" && status.leader == status.member)
        #expect(try await client.version().server.hasPrefix("3.5"))
    }

    @Test func reportsWrongAddresses() async throws {
        for address in ["127.0.0.1:1", "ftp://127.0.0.1:1", "http://", ""] {
            #expect(throws: KVClientError.self) { try KVClient(endpoints: [address]) }
        }
        #expect(throws: KVClientError.self) { try KVClient(endpoints: []) }
        let unused = try FreePorts.take(1)[0]
        let lonely = try KVClient.patient(endpoints: ["http://127.0.0.1:\(unused)"])
        do throws(KVClientError) {
            try await lonely.set("/a", to: "1")
            Issue.record("nobody is there")
        } catch {
            guard case .unreachable(let failures) = error else {
                Issue.record("\(error)")
                return
            }
            #expect(failures.count == 1 && "\(error)".contains("refused"))
        }
    }
}
