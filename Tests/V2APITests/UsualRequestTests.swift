import V2API
import HTTPServer
import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@Suite struct UsualRequestTests {
    /// Returns the result of parsing `text` with `UsualRequest`, as a short string.
    private func reading(
        _ text: String, _ limits: ConnectionLimits = ConnectionLimits(), bodyBytesMax: Int = 100
    ) -> String {
        var bytes = ByteBuffer(string: text)
        let all = bytes.readableBytes
        switch UsualRequest.take(from: &bytes, limits, bodyBytesMax: bodyBytesMax) {
        case .request(let request):
            let body = request.body.map { String(buffer: $0) } ?? "-"
            let target = String(buffer: request.head.target)
            return "\(request.head.method) \(target) \(body) \(request.head.keepsAlive) "
                + "left \(bytes.readableBytes)"
        case .incomplete: return bytes.readableBytes == all ? "incomplete" : "lost bytes"
        case .long(let count): return "long \(count)"
        case .unusual: return "unusual"
        }
    }

    @Test func clientsNeedNoDecoder() {
        let curl = """
            PUT /v2/keys/a?ttl=5 HTTP/1.1\r\nHost: 127.0.0.1:2379\r\nUser-Agent: curl/7.88.1\r
            Accept: */*\r\nContent-Length: 7\r
            Content-Type: application/x-www-form-urlencoded\r\n\r\nvalue=1GET
            """
        #expect(reading(curl) == "PUT /v2/keys/a?ttl=5 value=1 true left 3")
        let go = """
            GET /v2/keys/a HTTP/1.1\r\nHost: h\r\nUser-Agent: Go-http-client/1.1\r
            Accept-Encoding: gzip\r\n\r\n
            """
        #expect(reading(go) == "GET /v2/keys/a - true left 0")
        #expect(
            reading("DELETE /v2/keys/a HTTP/1.1\r\nhost:h\r\nconnection: Close\r\n\r\n")
                == "DELETE /v2/keys/a - false left 0")
    }

    @Test func headersAreDecodedWhenAsked() throws {
        let text = "GET / HTTP/1.1\r\nHost: h\r\nAuthorization:  Basic x \r\nX:\r\n\r\n"
        var bytes = ByteBuffer(string: text)
        let limits = ConnectionLimits()
        guard case .request(let request) = UsualRequest.take(from: &bytes, limits, bodyBytesMax: 0)
        else {
            Issue.record("unusual")
            return
        }
        #expect(request.head.headers.first(name: "authorization") == "Basic x")
        #expect(request.head.headers.first(name: "X") == "")
        #expect(request.head.headers.count == 3)
    }

    @Test(arguments: [
        ("", nil), ("Proxy-Authorization: a\r\nX: Authorization: b\r\n", nil),
        ("aUTHORIZATION:  a \r\nAuthorization: b\r\n", "a"), ("Authorization:\r\n", ""),
    ])
    func theFirstAuthorizationCounts(lines: String, expected: String?) {
        var bytes = ByteBuffer(string: "GET / HTTP/1.1\r\nHost: h\r\n\(lines)\r\n")
        switch UsualRequest.take(from: &bytes, ConnectionLimits(), bodyBytesMax: 0) {
        case .request(let request): #expect(request.head.authorization == expected)
        default: Issue.record("unusual")
        }
    }

    @Test(arguments: [
        "PATCH / HTTP/1.1\r\nHost: h\r\n\r\n", "GET / HTTP/1.0\r\nHost: h\r\n\r\n",
        "GET http://h/ HTTP/1.1\r\nHost: h\r\n\r\n", "GET / HTTP/1.1\nHost: h\n\n",
        "GET / HTTP/1.1\r\n\r\n", "GET / HTTP/1.1\r\nHost: h\r\nHost: i\r\n\r\n",
        "GET /\u{e9} HTTP/1.1\r\nHost: h\r\n\r\n", "GET /a b HTTP/1.1\r\nHost: h\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: h\r\n folded: 1\r\n\r\n", "GET / HTTP/1.1\r\nHost : h\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: h\r\nConnection: keep-alive\r\nConnection: keep-alive\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: h\r\nUpgrade: h2c\r\n\r\n",
        "PUT / HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n",
        "PUT / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\na",
        "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: +1\r\n\r\na",
        "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 99999999999999999999\r\n\r\na",
        "GET / HTTP/1.1\r\nHost: h\r\nConnection: upgrade\r\n\r\n", "\u{16}\u{3}\u{1}abcdef",
    ])
    func othersAreForTheDecoder(_ text: String) { #expect(reading(text) == "unusual") }

    @Test func anIncompleteHeadMayBecomeUsual() {
        let text = "DELETE /v2/keys/a HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\n"
        for count in 1..<text.utf8.count {
            let part = String(decoding: text.utf8.prefix(count), as: UTF8.self)
            #expect(reading(part) == "incomplete")
        }
        let count = text.utf8.count + 3
        #expect(reading(text + "ab") == "long \(count)")
        #expect(reading(text + "abc") == "DELETE /v2/keys/a abc true left 0")
        #expect(reading(text + "abc", bodyBytesMax: 2) == "long \(count)")
    }

    @Test func limitsAreTheDecoders() {
        let text = "GET / HTTP/1.1\r\nHost: h\r\nX: 12345\r\n\r\n"
        var limits = ConnectionLimits()
        limits.headerFieldsMax = 1
        #expect(reading(text, limits) == "unusual")
        limits = ConnectionLimits()
        limits.headerBytesMax = 30
        #expect(reading(text, limits) == "unusual")
        #expect(reading("GET /" + String(repeating: "a", count: 20_000)) == "unusual")
    }

    /// After a request of known length, the decoder hands back to the fast path.
    @Test func decoderAndReaderTakeTurns() throws {
        let long = String(repeating: "x", count: 3000)
        let put = "PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 3000\r\n\r\n" + long
        let get = "GET /b HTTP/1.1\r\nHost: h\r\n\r\n"
        let text = get + put + get + put + get
        for size in [1, 7, 1000, text.utf8.count] {
            let all = try readings(of: text, usesDecoder: false, pieceBytes: size)
            #expect(all.count == 5, "pieces of \(size) bytes")
            #expect(!all.contains(.refused))
        }
    }

    /// Returns what a connection makes of `text`.
    private func readings(
        of text: String, usesDecoder: Bool, pieceBytes: Int = .max
    ) throws -> [RequestBytes.Reading] {
        let channel = EmbeddedChannel()
        let readings = Readings()
        try RequestBytes.addReaders(to: channel, usesDecoder: usesDecoder) {
            readings.all.append($0)
        }
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            try channel.writeInbound(ByteBuffer(bytes: rest.prefix(pieceBytes)))
            rest = rest.dropFirst(pieceBytes)
        }
        _ = try channel.finish()
        return readings.all
    }

    private static let fields = [
        "Host: h", "Authorization: Basic eDp5", "Origin: http://h", "Connection: keep-alive",
        "Content-Type: application/json", "Content-Length: 2",
    ]

    private static func put(_ fields: [String]) -> String {
        "PUT /a HTTP/1.1\r\n\(fields.joined(separator: "\r\n"))\r\n\r\n{}"
    }

    @Test(arguments: [false, true])
    func blanksAfterAValueAreIgnored(usesDecoder: Bool) throws {
        let expected = try readings(of: Self.put(Self.fields), usesDecoder: usesDecoder)
        try #require(expected.count == 1 && expected != [.refused])
        let spaces = Self.put(Self.fields.map { $0 + "  " })
        #expect(try readings(of: spaces, usesDecoder: usesDecoder) == expected)
        let tabs = Self.put(Self.fields.map { $0.hasPrefix("Origin") ? $0 + "\t " : $0 })
        #expect(try readings(of: tabs, usesDecoder: usesDecoder) == expected)
    }

    /// Random mutations seldom put a certain byte at a certain place, so this tries all places.
    @Test(arguments: Array(" \t\r\n\0:,;?%0aA\"\u{7F}".utf8))
    func readerAndDecoderAgreeOnAnInsertedByte(_ byte: UInt8) throws {
        let request = Array(Self.put(Self.fields).utf8)
        for offset in 0...request.count {
            let text = String(
                decoding: request[..<offset] + [byte] + request[offset...], as: UTF8.self)
            let decoded = try readings(of: text, usesDecoder: true)
            #expect(try readings(of: text, usesDecoder: false) == decoded, "at \(offset)")
        }
    }

    private final class Readings {
        var all: [RequestBytes.Reading] = []
    }
}
