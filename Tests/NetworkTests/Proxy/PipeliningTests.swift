import Foundation
import HTTPServer
import ProcessSupport
import Testing

@testable import Proxy

/// A client sends several requests before it reads an answer.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct PipeliningTests {
    private func get(_ path: String) -> String { "GET \(path) HTTP/1.1\r\nHost: h\r\n\r\n" }

    @Test func requestsWaitUntilTheClientReads() async throws {
        let member = try await FakeMember.answering("here")
        let proxy = try await TestProxy.start([member.url])
        let client = try await proxy.client(reads: false)
        try await client.send(String(repeating: get("/metrics"), count: 1000) + get("/last"))
        try await client.endOutput()
        // Each answer takes turns of the proxy's event loop, which also reads the client's input.
        for _ in 0..<20 { _ = try await proxy.get("/other") }
        #expect(!member.requests.contains { $0.hasPrefix("GET /last") })
        try await client.startReading()
        try await client.waitForEnd()
        #expect(client.text.components(separatedBy: "HTTP/1.1 200 OK").count - 1 == 1001)
        #expect(client.text.suffix(4) == "here")
        try await proxy.stop()
    }

    @Test func aRequestThatHasWaitedIsNotTooSlow() async throws {
        let member = try await FakeMember.start { _ in .nothing }
        let proxy = try await TestProxy.start([member.url]) {
            $0.port.bodyPauseMax = .milliseconds(100)
        }
        let client = try await proxy.client()
        try await client.send(get("/first") + get("/second"))
        try await Poll.until("the first request") { member.requests.count == 1 }
        member.push("HTTP/1.1 204 No Content\r\n\r\n")
        try await Poll.until("the second request") { member.requests.count == 2 }
        // The refusal of a later request shows that the limit has passed.
        let slow = try await proxy.ask(
            "PUT /metrics HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\n")
        #expect(slow.hasPrefix("HTTP/1.1 408"))
        member.push("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nhere")
        try await Poll.until("the second answer") {
            client.isClosed || client.text.hasSuffix("here")
        }
        #expect(client.text.hasSuffix("here"))
        try await proxy.stop()
    }
}
