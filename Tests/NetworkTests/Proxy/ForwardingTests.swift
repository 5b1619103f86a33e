import Addresses
import NIOCore
import ProcessSupport
import Testing

@testable import Proxy

/// Requests through a proxy, with members that send scripted answers.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct ForwardingTests {
    @Test func forwardsRequestAndAnswer() async throws {
        let member = try await FakeMember.start { request in
            guard request.hasSuffix("value=1") else { return nil }
            return .text("HTTP/1.1 201 Created\r\nX-Etcd-Index: 9\r\nContent-Length: 2\r\n\r\n{}")
        }
        let proxy = try await TestProxy.start([member.url])
        let answer = try await proxy.ask(
            """
            PUT /v2/keys/a%20b?prevExist=false HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\
            X-Forwarded-For: 1.2.3.4\r\nContent-Length: 7\r\n\r\nvalue=1
            """)
        #expect(answer.hasPrefix("HTTP/1.1 201 Created\r\n"))
        #expect(answer.contains("X-Etcd-Index: 9\r\n"))
        #expect(answer.hasSuffix("\r\n\r\n{}"))
        let request = try #require(member.requests.first)
        #expect(request.hasPrefix("PUT /v2/keys/a%20b?prevExist=false HTTP/1.1\r\n"))
        #expect(request.contains("X-Forwarded-For: 1.2.3.4, 127.0.0.1\r\n"))
        #expect(!request.lowercased().contains("connection:"))
        try await proxy.stop()
    }

    @Test func forwardsEventsImmediately() async throws {
        let member = try await FakeMember.start { _ in
            .text("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        }
        let proxy = try await TestProxy.start([member.url])
        let client = try await proxy.client()
        try await client.get("/v2/keys/a?wait=true&stream=true&recursive=true")
        // The head arrives first, then each event, although the answer does not end.
        try await client.waitFor("200 OK")
        for event in ["first", "second", "third"] {
            member.push("\(String(event.utf8.count, radix: 16))\r\n\(event)\r\n")
            try await client.waitFor("\r\n\(event)\r\n")
        }
        #expect(!client.isClosed)
        // A client that disconnects also ends the request at the member.
        await client.close()
        try await Poll.until("the member's connection is closed") { member.openCount == 0 }
        try await proxy.stop()
    }

    @Test func halfCloseEndsOnlyWatches() async throws {
        let member = try await FakeMember.start { request in
            request.contains("wait=true")
                ? .text("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n") : .nothing
        }
        let proxy = try await TestProxy.start([member.url])
        let watcher = try await proxy.client()
        try await watcher.get("/v2/keys/a?wait=true")
        try await watcher.waitFor("200 OK")
        try await watcher.endOutput()
        try await watcher.waitForEnd()
        let reader = try await proxy.client()
        try await reader.get("/v2/keys/a")
        try await Poll.until("the request arrived") { member.requests.count == 2 }
        try await reader.endOutput()
        member.push("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nbody")
        try await reader.waitForEnd()
        #expect(reader.text.hasSuffix("body"))
        try await proxy.stop()
    }

    @Test func theMemberLearnsThatTheClientOfAWriteHasLeft() async throws {
        let member = try await FakeMember.start { _ in .nothing }
        let proxy = try await TestProxy.start([member.url])
        let client = try await proxy.client()
        try await client.send("DELETE /v2/keys/a HTTP/1.1\r\nHost: h\r\n\r\n")
        try await Poll.until("the request arrived") { member.requests.count == 1 }
        try await client.endOutput()
        try await Poll.until("the end of the member's input") { member.openCount == 0 }
        try await proxy.stop()
    }

    @Test func ignoresBlanksAfterHeaderValues() async throws {
        let member = try await FakeMember.start { request in
            request.hasSuffix("0\r\n\r\n") ? .text("HTTP/1.1 204 No Content\r\n\r\n") : nil
        }
        let proxy = try await TestProxy.start([member.url])
        let client = try await proxy.client()
        try await client.send(
            "POST /v2/keys/q HTTP/1.1\r\nHost: h \r\nTransfer-Encoding: chunked \r\n\r\n0\r\n\r\n")
        try await client.waitFor("\r\n\r\n")
        #expect(member.requests.first?.contains("Host: h\r\n") == true)
        await client.close()
        try await proxy.stop()
    }

    @Test func forwardsChunkedBodies() async throws {
        let member = try await FakeMember.start { request in
            guard request.hasSuffix("0\r\n\r\n") else { return nil }
            return .text(
                "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n")
        }
        let proxy = try await TestProxy.start([member.url])
        let client = try await proxy.client()
        try await client.send(
            "POST /v2/keys/q HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: "
                + "chunked\r\n\r\n5\r\nvalue\r\n"
        )
        // The first chunk is forwarded before the rest is sent.
        try await client.send("2\r\n=1\r\n0\r\n\r\n")
        try await client.waitFor("3\r\nabc\r\n0\r\n\r\n")
        let request = try #require(member.requests.first)
        #expect(request.contains("Transfer-Encoding: chunked\r\n"))
        #expect(request.contains("value"))
        #expect(!request.lowercased().contains("content-length"))
        #expect(!client.isClosed)
        await client.close()
        try await proxy.stop()
    }

    @Test func streamsLongBodies() async throws {
        let member = try await FakeMember.start { request in
            request.hasSuffix("end")
                ? .text("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok") : nil
        }
        let proxy = try await TestProxy.start([member.url])
        let client = try await proxy.client()
        let piece = String(repeating: "x", count: 1 << 20)
        try await client.send(
            "PUT /v2/keys/a HTTP/1.1\r\nHost: h\r\nContent-Length: "
                + "\(4 * piece.utf8.count + 3)\r\n\r\n"
        )
        for _ in 0..<4 { try await client.send(piece) }
        try await client.send("end")
        try await client.waitFor("\r\n\r\nok")
        await client.close()
        try await proxy.stop()
    }

    @Test func answersPipelinedRequestsInOrder() async throws {
        let member = try await FakeMember.start { request in
            let path = request.split(separator: " ")[1]
            return .text(
                "HTTP/1.1 200 OK\r\nContent-Length: \(path.utf8.count + 1)\r\n\r\n\(path);")
        }
        let proxy = try await TestProxy.start([member.url])
        let client = try await proxy.client()
        let requests = (0..<50).map { "GET /\($0) HTTP/1.1\r\nHost: h\r\n\r\n" }
        try await client.send(requests.joined() + "GET /metrics HTTP/1.1\r\nHost: h\r\n\r\n")
        try await client.waitFor("kvd_process_threads")
        let order = (0..<50).map { "/\($0);" }
        var rest = client.text[...]
        for path in order {
            let found = try #require(
                rest.firstRange(of: path), "\(path) is missing or out of order")
            rest = rest[found.upperBound...]
        }
        #expect(member.connectionsCount == 1, "all requests share one connection")
        // Malformed input after the last request.
        try await client.send("GET / HTTP/9.9 nonsense\r\n\r\n")
        try await client.waitForEnd()
        #expect(client.text.contains("HTTP/1.1 400 Bad Request"))
        try await proxy.stop()
    }

    @Test func cutsAnswerIfMemberIsLost() async throws {
        let member = try await FakeMember.start { request in
            request.contains("/chunks")
                ? .text("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\npart\r\n")
                : .text("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\npart")
        }
        let proxy = try await TestProxy.start([member.url])
        for path in ["/chunks", "/length"] {
            let client = try await proxy.client()
            try await client.get(path)
            try await client.waitFor("part")
            await member.hangUp()
            try await client.waitForEnd()
            #expect(!client.text.hasSuffix("0\r\n\r\n"), "the answer must not look complete")
        }
        try await proxy.stop()
    }

    @Test func answersHTTP10Clients() async throws {
        let member = try await FakeMember.start { _ in
            .text("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n")
        }
        let proxy = try await TestProxy.start([member.url])
        let answer = try await proxy.ask("GET /v2/keys HTTP/1.0\r\n\r\n")
        #expect(answer.hasPrefix("HTTP/1.0 200 OK\r\n"))
        #expect(answer.hasSuffix("\r\n\r\nabc"))
        #expect(try #require(member.requests.first).contains("Host: \(member.url.hostAndPort)"))
        let head = try await proxy.ask(
            "HEAD /v2/keys HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
        #expect(head.hasSuffix("\r\n\r\n"))
        try await proxy.stop()
    }

    @Test func limitsMemoryForSlowClients() async throws {
        let size = 64 << 20
        let member = try await FakeMember.start { _ in
            .text("HTTP/1.1 200 OK\r\nContent-Length: \(size)\r\n\r\n")
        }
        let proxy = try await TestProxy.start([member.url])
        let client = try await proxy.client(reads: false)
        try await client.get("/v2/keys/large")
        try await Poll.until("the request arrived") { member.requests.count == 1 }
        let sent = member.push(String(repeating: "x", count: 1 << 20), times: 64)
        // Once the sockets' buffers are full, no more data is transferred.
        var last = -1
        try await Poll.until("the member's connection is blocked") {
            defer { last = sent.count }
            return sent.count == last && last > 0
        }
        for _ in 0..<100 { _ = try await proxy.get("/metrics") }
        #expect(
            sent.count < 40,
            "\(sent.count) of 64 MB were accepted although the client does not read")
        try await client.startReading()
        try await Poll.until("the whole answer") { client.bytesCount > size }
        await client.close()
        try await proxy.stop()
    }
}
