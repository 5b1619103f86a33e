import Foundation
import Platform
import ProcessSupport
import TestSupport
import Testing

/// A client, and the server's end of its connection.
private final class Pair: Sendable {
    nonisolated(unsafe) let client: HTTPConnection
    let server: Int32

    init(responding text: String = "", thenEnding ends: Bool = false) throws {
        let listener = try Socket.listen()
        defer { close(listener) }
        client = try HTTPConnection(port: Socket.port(of: listener))
        server = accept(listener, nil, nil)
        try #require(Socket.send(Array(text.utf8), to: server))
        if ends { shutdown(server, Int32(SHUT_WR)) }
    }

    deinit { close(server) }
}

@Suite struct HTTPConnectionTests {
    private static let ok = "HTTP/1.1 200 OK\r\n"
    private static let chunked = ok + "Transfer-Encoding: chunked\r\n\r\n"

    @Test func aRequestCarriesItsHeadersAndItsForm() throws {
        let pair = try Pair()
        try pair.client.send("PUT", "/a", form: "v=ü", headers: "X: y\r\n")
        pair.client.endOutput()
        let bytes = try FileHandle(fileDescriptor: pair.server).readToEnd() ?? Data()
        let text = String(decoding: bytes, as: UTF8.self)
        #expect(
            text.replacing(/:\d+/, with: "") == "PUT /a HTTP/1.1\r\nHost: 127.0.0.1\r\nX: y\r\n"
                + "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 4\r\n\r\nv=ü")
    }

    @Test func headersKeepTheirOrderAndSpelling() throws {
        let pair = try Pair(responding: Self.ok + "b-B: 1\r\nA:\r\nb-b: 2\r\n\r\n")
        let head = try pair.client.head()
        #expect(head.status == 200 && head.headers.map(\.name) == ["b-B", "A", "b-b"])
        #expect(head["B-b"] == "1" && head["a"] == "" && head["c"] == nil)
    }

    @Test func theNextResponseBeginsAfterTheTrailers() throws {
        let first = Self.chunked + "2;x=y\r\nab\r\n1\r\nc\r\n0\r\nGrpc-Status: 14\r\n\r\n"
        let pair = try Pair(responding: first + "HTTP/1.1 204 No Content\r\n\r\n")
        #expect(try pair.client.response().text == "abc")
        #expect(try pair.client.response().status == 204)
        #expect(pair.client.isSilent(milliseconds: 0))
    }

    @Test func theResponseToHEADHasNoBody() throws {
        let pair = try Pair(responding: Self.ok + "Content-Length: 5\r\n\r\n")
        #expect(try pair.client.response(to: "HEAD").body.isEmpty)
    }

    @Test func aBodyWithoutALengthEndsWithTheConnection() throws {
        let pair = try Pair(responding: Self.ok + "\r\nall", thenEnding: true)
        #expect(try pair.client.response().text == "all")
        #expect(pair.client.hasEnded && !pair.client.wasReset)
    }

    @Test func aServerThatKeepsSendingMeetsTheDeadline() throws {
        let pair = try Pair(responding: Self.chunked)
        Thread.detachNewThread {
            while Socket.send(Array("1\r\na\r\n".utf8), to: pair.server) { usleep(1000) }
        }
        defer { shutdown(pair.server, Int32(SHUT_RDWR)) }
        #expect(throws: HTTPConnectionError.timedOut(.milliseconds(50))) {
            try pair.client.response(within: .milliseconds(50))
        }
    }

    @Test func aServerThatDoesNotReadMeetsTheDeadline() throws {
        let pair = try Pair()
        pair.client.timeout = .milliseconds(50)
        #expect(throws: HTTPConnectionError.timedOut(.milliseconds(50))) {
            try pair.client.send([UInt8](repeating: 0, count: 64 << 20))
        }
    }

    @Test func aPortWithoutAListenerIsAnError() throws {
        let port = try FreePorts.take(1)[0]
        #expect(throws: HTTPConnectionError.system(call: "connect", errno: ECONNREFUSED)) {
            try HTTPConnection(port: port)
        }
    }

    @Test(arguments: [
        "SSH-2.0\r\n", "HTTP/1.1 OK\r\n\r\n", "HTTP/1.1 200 OK\n\n", ok + "no colon\r\n\r\n",
        ok + "Content-Length: -1\r\n\r\n", ok + "Content-Length: 9\r\n\r\n", ok + "\r\n123456789",
        chunked + "x\r\n", chunked + "1\r\nab\r\n", chunked + "5\r\n12345\r\n4\r\n",
        ok + String(repeating: "a:\r\n", count: 1001),
    ])
    func aMalformedOrOversizedResponseIsRefused(_ text: String) throws {
        let pair = try Pair(responding: text, thenEnding: true)
        pair.client.bodyBytesMax = 8
        let error = #expect(throws: HTTPConnectionError.self) { try pair.client.response() }
        if case .malformed? = error { return }
        Issue.record("\(String(describing: error))")
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func randomChunksAreJoinedAndACutIsAnError(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let parts = (0..<random.below(6)).map { _ in
            String(repeating: ["a", "\r\n", "0"][random.below(3)], count: 1 + random.below(300))
        }
        let chunks = parts.map { "\(String($0.utf8.count, radix: 16))\r\n\($0)\r\n" }
        let whole = Self.chunked + chunks.joined() + "0\r\nA: b\r\n\r\n"
        let cut = String(decoding: whole.utf8.prefix(random.below(whole.utf8.count)), as: UTF8.self)
        let pair = try Pair(responding: whole + cut, thenEnding: true)
        #expect(try pair.client.response().body == Array(parts.joined().utf8))
        #expect(throws: HTTPConnectionError.closed) { try pair.client.response() }
    }
}
