import Addresses
import HTTPServer
import NIOCore
import ProcessSupport
import Testing

@testable import Proxy

@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct FailoverTests {
    private let unreachable = EndpointURL(scheme: .http, host: "127.0.0.1", port: 1)

    @Test(arguments: ["GET", "PUT"])
    func triesNextEndpoint(_ method: String) async throws {
        let member = try await FakeMember.answering("here")
        let proxy = try await TestProxy.start([unreachable, member.url])
        let answer = try await proxy.ask(
            "\(method) / HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
        #expect(answer.hasSuffix("here"))
        let shown = try await proxy.get("/v2/config/local/proxy")
        #expect(
            shown.hasSuffix("{\"endpoints\":[\"\(member.url)\"]}\n"), "the failed one is skipped")
        try await proxy.stop()
    }

    @Test func repeatsUnansweredRead() async throws {
        let deaf = try await FakeMember.start { _ in .close }
        let member = try await FakeMember.answering("here")
        let proxy = try await TestProxy.start([deaf.url, member.url])
        #expect(try await proxy.get("/v2/keys/a").hasSuffix("here"))
        #expect(deaf.requests.count == 1)
        try await proxy.stop()
    }

    private static let refusal = "HTTP/1.1 500 Internal Server Error\r\nContent-Length: 0\r\n\r\n"

    /// Starts a proxy with a user's patience, which prefers `first` to a member that works.
    private func startImpatient(_ first: FakeMember) async throws -> TestProxy {
        try await TestProxy.start([first.url, FakeMember.answering("here").url]) {
            $0.patienceMin = ProxyConfiguration(seeds: []).patienceMin
        }
    }

    @Test(arguments: ["/v2/keys/a", "/v3/kv/range"])
    func staysWithAMemberThatRefusesBriefly(path: String) async throws {
        let full = try await FakeMember.start { _ in .text(Self.refusal) }
        let proxy = try await TestProxy.start([full.url, FakeMember.answering("here").url])
        for _ in 1...3 { #expect(try await proxy.get(path).hasPrefix("HTTP/1.1 500")) }
        try await proxy.stop()
        // The fixture is more patient than a real proxy.
        #expect(ProxyConfiguration(seeds: []).patienceMin == .milliseconds(900))
    }

    @Test(arguments: ["/v2/keys/a", "/v3/kv/range"])
    func leavesAMemberThatKeepsRefusing(path: String) async throws {
        let full = try await FakeMember.start { _ in .text(Self.refusal) }
        let proxy = try await startImpatient(full)
        try await Poll.until("the next member") {
            try await proxy.get(path).hasSuffix("here")
        }
        #expect(!full.requests.isEmpty)
        try await proxy.stop()
    }

    @Test func leavesAMemberThatTimesOut() async throws {
        let alone = try await FakeMember.start { _ in .nothing }
        let proxy = try await startImpatient(alone)
        let client = try await proxy.client()
        try await client.get("/v2/keys/a")
        try await Poll.until("the request") { !alone.requests.isEmpty }
        try await Task.sleep(for: .seconds(1))
        alone.push(Self.refusal)
        try await client.waitFor("HTTP/1.1 500")
        #expect(try await proxy.get("/v2/keys/a").hasSuffix("here"))
        try await proxy.stop()
    }

    @Test(arguments: ["/v2/keys/a", "/v3/kv/range"])
    func leavesAMemberWhoseClientsGiveUp(path: String) async throws {
        let frozen = try await FakeMember.start { _ in .nothing }
        let proxy = try await startImpatient(frozen)
        try await Poll.until("the next member") {
            let client = try await proxy.client()
            try await client.get(path)
            try await Task.sleep(for: .seconds(1))
            await client.close()
            return client.text.hasSuffix("here")
        }
        try await proxy.stop()
    }

    private static func post(_ path: String) -> String {
        "POST \(path) HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}"
    }

    @Test func staysWithAMemberWhoseLockIsGivenUp() async throws {
        let waiting = try await FakeMember.start { _ in .nothing }
        let proxy = try await TestProxy.start([waiting.url, FakeMember.answering("here").url]) {
            $0.patienceMin = .zero
        }
        for count in 1...3 {
            let client = try await proxy.client()
            try await client.send(Self.post("/v3/lock/lock"))
            try await Poll.until("the request") { waiting.requests.count == count }
            try await client.endOutput()
            try await client.waitForEnd()
        }
        try await proxy.stop()
    }

    @Test func cutsUnfinishedHeadsAtItsMemoryLimit() async throws {
        let proxy = try await TestProxy.start([FakeMember.answering("here").url]) {
            ($0.unreadBytesMax, $0.port.headTimeout) = (300_000, .seconds(3600))
        }
        let path = "/v2/keys/" + String(repeating: "a", count: 100_000)
        let clients = [try await proxy.client(), try await proxy.client()]
        for client in clients { try await client.send("GET \(path)") }
        try await Poll.until("a cut") { clients.contains(where: \.isClosed) }
        for client in clients { await client.close() }
        let put =
            "PUT /v2/keys/a HTTP/1.1\r\nHost: h\r\nConnection: close\r\n"
            + "Content-Length: 900000\r\n\r\n"
        // The proxy keeps only the beginning of a body.
        try await Poll.until("a write") {
            (try? await proxy.ask(put + String(repeating: "v", count: 900_000)))?.hasSuffix("here")
                == true
        }
        // Closed connections and answered requests give their memory back.
        for _ in 0..<10 {
            try await Poll.until("a response") {
                (try? await proxy.get(path))?.hasSuffix("here") == true
            }
        }
        try await proxy.stop()
    }

    @Test func repeatsAnUnansweredRange() async throws {
        let deaf = try await FakeMember.start { _ in .close }
        let proxy = try await TestProxy.start([deaf.url, FakeMember.answering("here").url])
        #expect(try await proxy.ask(Self.post("/v3/kv/range")).hasSuffix("here"))
        try await proxy.stop()
    }

    @Test func doesNotRepeatUnansweredWrite() async throws {
        let deaf = try await FakeMember.start { _ in .close }
        let member = try await FakeMember.answering("here")
        let proxy = try await TestProxy.start([deaf.url, member.url])
        let answer = try await proxy.ask(
            "PUT /v2/keys/a HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
        #expect(answer.hasPrefix("HTTP/1.1 502 Bad Gateway\r\n"))
        #expect(answer.contains("proxy: unable to get response from 1 endpoint(s): \(deaf.url)"))
        #expect(answer.contains("may have been carried out"))
        #expect(member.requests.isEmpty)
        // The next request uses the working member.
        #expect(try await proxy.get("/").hasSuffix("here"))
        try await proxy.stop()
    }

    @Test func reportsUnreachableEndpoints() async throws {
        let other = EndpointURL(scheme: .http, host: "127.0.0.1", port: 2)
        let proxy = try await TestProxy.start([unreachable, other])
        let first = try await proxy.get("/")
        #expect(first.hasPrefix("HTTP/1.1 503 Service Unavailable\r\n"))
        #expect(first.contains("Retry-After: 1\r\n"))
        #expect(first.contains("{\"message\":\"proxy: unable to get response from 2 endpoint(s)"))
        #expect(first.contains("\(unreachable): connection refused"))
        #expect(first.contains("\(other): connection refused"))
        // Both endpoints are skipped now.
        let second = try await proxy.get("/")
        #expect(second.hasPrefix("HTTP/1.1 503 Service Unavailable\r\n"))
        #expect(second.contains("proxy: "))
        try await proxy.stop()
    }

    @Test func reportsMissingEndpoints() async throws {
        let proxy = try await TestProxy.start([]) { $0.seeds = [unreachable] }
        var answer = ""
        try await Poll.until("the proxy has asked \(unreachable)") {
            answer = try await proxy.get("/")
            return answer.contains("connection refused")
        }
        #expect(answer.hasPrefix("HTTP/1.1 503 Service Unavailable\r\n"))
        #expect(answer.contains("proxy: zero endpoints currently available"))
        #expect(answer.contains("\(unreachable)"), "the answer names the URL that was asked")
        try await proxy.stop()
    }

    @Test func replacesClosedIdleConnection() async throws {
        let member = try await FakeMember.answering("here")
        let proxy = try await TestProxy.start([member.url])
        for round in 1...3 {
            let answer = try await proxy.ask(
                "PUT / HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
            #expect(answer.hasSuffix("here"))
            #expect(member.connectionsCount == round)
            await member.hangUp()
            try await Poll.until("the connection is closed") { member.openCount == 0 }
            try await Poll.until("the proxy has closed the connection") {
                try await proxy.memberConnections() == 0
            }
        }
        try await proxy.stop()
    }

    @Test func skipsSlowMember() async throws {
        let silent = try await FakeMember.start { _ in .nothing }
        let member = try await FakeMember.answering("here")
        let proxy = try await TestProxy.start([silent.url, member.url]) {
            $0.readTimeout = .milliseconds(500)
        }
        // On a busy machine the second member may time out at first, too.
        try await Poll.until("the other member answers") {
            try await proxy.get("/").hasSuffix("here")
        }
        // The proxy's timeout can pass before the silent member has read the request.
        try await Poll.until("the silent member was tried") { !silent.requests.isEmpty }
        try await proxy.stop()
    }

    @Test func timesOutBlockedWrite() async throws {
        let stuck = try await FakeMember.start(reads: false) { _ in nil }
        let proxy = try await TestProxy.start([stuck.url]) {
            $0.writeTimeout = .milliseconds(100)
        }
        let client = try await proxy.client()
        let size = 64 << 20
        try await client.send("PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: \(size)\r\n\r\n")
        client.channel.writeAndFlush(
            ByteBuffer(repeating: UInt8(ascii: "x"), count: size), promise: nil)
        try await client.waitFor("--proxy-write-timeout")
        #expect(client.text.hasPrefix("HTTP/1.1 502 Bad Gateway\r\n"))
        try await proxy.stop()
    }

    @Test func reportsConnectionLimit() async throws {
        let member = try await FakeMember.start { _ in .nothing }
        let proxy = try await TestProxy.start([member.url]) { $0.port.connectionsMax = 2 }
        let waiting = [try await proxy.client(), try await proxy.client()]
        for client in waiting { try await client.get("/?wait=true") }
        try await Poll.until("both requests arrived") { member.requests.count == 2 }
        let third = try await proxy.client()
        try await third.waitFor("--max-connections")
        #expect(third.text.hasPrefix("HTTP/1.1 503"))
        await waiting[0].close()
        try await Poll.until("one connection is closed") { member.openCount == 1 }
        try await proxy.stop()
    }

    @Test func readOnlyProxyAllowsOnlyGET() async throws {
        let member = try await FakeMember.answering("here")
        let proxy = try await TestProxy.start([member.url]) { $0.isReadOnly = true }
        #expect(try await proxy.get("/v2/keys/a").hasSuffix("here"))
        for method in ["PUT", "POST", "DELETE", "HEAD", "OPTIONS", "FOO"] {
            let answer = try await proxy.ask(
                "\(method) /v2/keys/a HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
            #expect(answer.hasPrefix("HTTP/1.1 501 Not Implemented\r\n"), "\(method)")
            #expect(answer.hasSuffix("\r\n\r\n"), "no body")
        }
        #expect(member.requests.count == 1)
        try await proxy.stop()
    }

    @Test func servesLocalPages() async throws {
        let proxy = try await TestProxy.start([unreachable]) {
            $0.port.allowedOrigins = ["http://o"]
        }
        #expect(
            try await proxy.get("/v2/config/local/proxy").hasSuffix(
                "{\"endpoints\":[\"\(unreachable)\"]}\n"))
        let put = try await proxy.ask(
            "PUT /v2/config/local/proxy HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
        #expect(put.hasPrefix("HTTP/1.1 405 Method Not Allowed\r\n"))
        #expect(put.contains("Allow: GET\r\n"))
        let options = try await proxy.ask(
            "OPTIONS /v2/keys HTTP/1.1\r\nHost: h\r\nOrigin: http://o\r\nConnection: close\r\n\r\n")
        #expect(options.hasPrefix("HTTP/1.1 200 OK\r\n"))
        #expect(options.contains("Access-Control-Allow-Origin: http://o\r\n"))
        let unknown = try await proxy.ask(
            "FOO /v2/members HTTP/1.1\r\nHost: h\r\nOrigin: http://o\r\n\r\n")
        #expect(unknown.hasPrefix("HTTP/1.1 405 Method Not Allowed\r\n"))
        #expect(unknown.contains("Allow: GET,POST,DELETE,PUT\r\n"))
        #expect(unknown.contains("Access-Control-Allow-Origin: http://o\r\n"))
        _ = try await proxy.get("/v2/keys")
        let metrics = try await proxy.get("/metrics")
        #expect(metrics.contains("etcd_proxy_requests_total{method=\"GET\"} 3\n"))
        #expect(
            metrics.contains(
                "etcd_proxy_dropped_total{method=\"GET\","
                    + "proxying_error=\"failed_sending_request\"} 1\n"
            ))
        #expect(try await proxy.ask("GET / HTTP/1.1\r\n\r\n").contains("missing required Host"))
        try await proxy.stop()
    }

    @Test func detectsLoop() async throws {
        let first = try await TestProxy.start([])
        let second = try await TestProxy.start([first.url])
        let third = try await TestProxy.start([second.url])
        await first.learn([third.url])
        let answer = try await third.get("/v2/keys")
        #expect(answer.hasPrefix("HTTP/1.1 508 Loop Detected\r\n"))
        for proxy in [first, second, third] { try await proxy.stop() }
    }

    /// An endpoint that forwards back to the proxy is skipped.
    @Test func skipsEndpointThatLoops() async throws {
        let member = try await FakeMember.answering("here")
        let back = try await TestProxy.start([])
        let proxy = try await TestProxy.start([back.url, member.url])
        await back.learn([proxy.url])
        #expect(try await proxy.get("/v2/keys").hasSuffix("here"))
        let shown = try await proxy.get("/v2/config/local/proxy")
        #expect(
            shown.hasSuffix("{\"endpoints\":[\"\(member.url)\"]}\n"),
            "the looping endpoint is skipped")
        #expect(
            try await proxy.ask(
                "PUT / HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
            ).hasSuffix("here"))
        for proxy in [back, proxy] { try await proxy.stop() }
    }

    @Test func excludesItself() async throws {
        let member = try await FakeMember.answering("here")
        let proxy = try await TestProxy.start([member.url])
        await proxy.learn([proxy.url, member.url])
        let shown = try await proxy.get("/v2/config/local/proxy")
        #expect(shown.hasSuffix("{\"endpoints\":[\"\(member.url)\"]}\n"))
        try await proxy.stop()
    }
}
