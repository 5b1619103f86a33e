import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

/// The client leaves a member that stands still.
@Suite(.serialized, .ownThreads) struct StallTests {
    /// Gives two requests this response, and keeps their connections open.
    private func client(getting response: String, from listener: Int32) throws -> KVClient {
        Thread.detachNewThread {
            for _ in 0..<2 {
                let socket = accept(listener, nil, nil)
                var buffer = [UInt8](repeating: 0, count: 4096)
                _ = Foundation.read(socket, &buffer, buffer.count)
                _ = Socket.send(Array(response.utf8), to: socket)
                while Foundation.read(socket, &buffer, buffer.count) > 0 {}
                close(socket)
            }
        }
        var configuration = KVClient.Configuration(endpoints: [
            "http://127.0.0.1:\(Socket.port(of: listener))"
        ])
        (configuration.answerTimeout, configuration.learnsMembers) = (.seconds(3), false)
        return try KVClient.patient(configuration)
    }

    @Test func theFirstRenewalEndsWithItsLease() async throws {
        let cluster = try KvdCluster(size: 1).started()
        var configuration = KVClient.Configuration(endpoints: [
            "http://127.0.0.1:\(cluster.clientPorts[0])"
        ])
        configuration.answerTimeout = .seconds(600)
        let store = try KVClient.patient(configuration).v3
        let lease = try await store.grantLease(ttl: .seconds(2))
        #expect([lease.id] as Set == [.init(rawValue: lease.id.rawValue)])
        cluster.members[0]?.kill(SIGSTOP)
        defer { cluster.members[0]?.kill(SIGCONT) }
        let began = ContinuousClock.now
        await #expect(throws: V3ClientError.self) { try await store.keepAlive(lease.id) }
        #expect(ContinuousClock.now - began < configuration.answerTimeout)
    }

    @Test func aWriteThatMayBeAppliedIsNotRefused() async throws {
        let listener = try Socket.listen()
        defer { close(listener) }
        let body = #"{"code":8,"message":"etcdserver: the write was applied, and so on"}"#
        let head = "HTTP/1.1 500 Error\r\nConnection: close\r\nContent-Length: \(body.utf8.count)"
        let client = try client(getting: "\(head)\r\n\r\n\(body)", from: listener)
        let v2 = await #expect(throws: KVClientError.self) {
            try await client.removeMember(id: "1")
        }
        let v3 = await #expect(throws: V3ClientError.self) { try await client.v3.put("a", "1") }
        for text in [v2?.description, v3?.description] {
            #expect(text?.contains("may or may not") == true, "\(text ?? "")")
        }
    }

    @Test func anAnswerThatStallsEnds() async throws {
        let listener = try Socket.listen()
        defer { close(listener) }
        let client = try client(
            getting: "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{", from: listener)
        let read = await #expect(throws: KVClientError.self) { try await client.get("/a") }
        #expect(read?.description.hasSuffix("the answer has stalled") == true)
        let write = await #expect(throws: KVClientError.self) { try await client.set("/a", to: "") }
        #expect(write?.description.hasPrefix("the write may or may not be applied") == true)
    }

    /// Each member has a third of the TTL, so asking all four would outlast the lease.
    @Test func aKeepaliveEndsWithItsLease() async throws {
        let cluster = try KvdCluster(size: 1).started()
        let frozen = try (0..<3).map { _ in try Socket.listen() }
        defer { for socket in frozen { close(socket) } }
        let ports = cluster.clientPorts + frozen.map(Socket.port)
        var configuration = KVClient.Configuration(
            endpoints: ports.map { "http://127.0.0.1:\($0)" })
        configuration.learnsMembers = false
        let store = try KVClient.patient(configuration).v3
        let lease = try await store.grantLease(ttl: .seconds(3) * Patience.factor)
        defer { cluster.members[0]?.kill(SIGCONT) }
        let error = await #expect(throws: V3ClientError.self) {
            try await store.keepAlive(lease.id) { _ in cluster.members[0]?.kill(SIGSTOP) }
        }
        #expect(error?.description.contains("no member has renewed it in time") == true)
    }

    @Test func aWatchLeavesAFrozenMember() async throws {
        let cluster = try KvdCluster(size: 3).started()
        let urls = cluster.clientPorts.map { "http://127.0.0.1:\($0)" }
        var configuration = KVClient.Configuration(endpoints: urls)
        configuration.answerTimeout = .seconds(1)
        let writer = try KVClient.patient(endpoints: [urls[1]])
        let first = try await writer.set("/w", to: "1").storeIndex
        var events = try KVClient.patient(configuration).watch("/w", after: first - 1)
            .makeAsyncIterator()
        _ = try await events.next()
        cluster.members[0]?.kill(SIGSTOP)
        defer { cluster.members[0]?.kill(SIGCONT) }
        try await Poll.until("a write") { (try? await writer.set("/w", to: "2")) != nil }
        guard case .change(let change)? = try await events.next() else {
            Issue.record("no change")
            return
        }
        #expect(change.node.value == "2")
    }
}
