import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing
import V3Model

/// The v3 API as JSON. In base64, `YQ==` is `a` and `Yg==` is `b`.
@Suite struct GatewayTests {
    private func post(_ path: String, _ body: String, headers: String = "") -> String {
        "POST \(path) HTTP/1.1\r\nHost: h\r\n\(headers)"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
    }

    private func watch(_ fixture: KeysCluster, _ body: String) throws -> HTTPConnection {
        let connection = try fixture.cluster.client(0)
        try connection.send(post("/v3/watch", body))
        #expect(try connection.head().status == 200)
        #expect(try line(connection).created)
        return connection
    }

    /// Reads one chunk, which has to be one line.
    private func line(_ connection: HTTPConnection) throws -> WatchResponse {
        let chunk = try #require(try connection.chunk())
        try #require(
            chunk.starts(with: #"{"result":"#.utf8) && chunk.firstIndex(of: 10) == chunk.count - 1)
        return try WatchResponse(json: Array(chunk.dropFirst(10)))
    }

    @Test func sharesItsKeysWithGRPCAndKeepsTheOrderOfAConnection() throws {
        let fixture = try KeysCluster()
        let http = try fixture.cluster.client(0)
        try http.send(
            "PUT /v2/keys/k?value=1 HTTP/1.1\r\nHost: h\r\n\r\n"
                + post("/v3/kv/put?ignored", #"{"key":"YQ==","value":"Yg=="}"#)
                + post("/v3beta/kv/range", #"{"key":"YQ=="}"#) + post("/v2/keys/queue", ""))
        #expect(try http.response().status == 201)
        #expect(try http.response().text.contains(#""revision":"2""#))
        let range = try http.response()
        #expect(range["Content-Type"] == "application/json")
        #expect(try RangeResponse(json: range.body) == fixture.keys.range(RangeRequest(key: [97])))
        #expect(try http.response().status == 201)
    }

    @Test func refusesAsEtcdDoes() throws {
        let fixture = try KeysCluster()
        let http = try fixture.cluster.client(0)
        let (empty, message) = (
            try http.json("POST", "/v3/kv/put", ""), "etcdserver: key is not provided"
        )
        #expect(
            empty.status == 400
                && empty.text == #"{"error":"\#(message)","code":3,"message":"\#(message)"}"#)
        for path in ["/v3/kv/put", "/v3/watch"] {
            #expect(try http.json("POST", path, "{").text.contains("invalid JSON request"))
        }
        for path in ["/v3/kv/put/", "/v3/kv", "/v4/kv/put"] {
            #expect(try http.json("POST", path, "{}").status == 404)
        }
        #expect(try http.request("GET", "/v3/kv/range").status == 405)
        #expect(
            try http.json("POST", "/v3/watch", String(repeating: "{}", count: 10_001)).status == 429
        )
        for (digits, status) in [
            (2_000_000, 200), (2_200_000, 400), (3_000_000, 429), (5_000_000, 429),
        ] {
            let body = #"{"key":"YQ==","value":"\#(String(repeating: "A", count: digits))"}"#
            #expect(try http.json("POST", "/v3/kv/put", body).status == status)
        }
        // Any web page can make a browser send such a request.
        try http.send(
            post(
                "/v3/kv/deleterange", #"{"key":"YQ=="}"#,
                headers: "Origin: http://other.example\r\n"))
        #expect(try http.response().status == 403)
        #expect(try fixture.keys.range(RangeRequest(key: [97], countOnly: true)).count == 1)
    }

    @Test func clientsThatAskForTheVersionCanMakeTheFirstWrite() throws {
        let fixture = try KeysCluster()
        let http = try fixture.cluster.client(0)
        #expect(try http.json("GET", "/version", "{}").text.contains(#""etcdserver":"3."#))
        #expect(try http.json("POST", "/v3alpha/kv/put", #"{"key":"YQ=="}"#).status == 200)
    }

    @Test func aFlagSwitchesItOff() throws {
        let fixture = try KeysCluster(["--enable-grpc-gateway=false"])
        #expect(
            try fixture.cluster.client(0).json("POST", "/v3/kv/range", #"{"key":"YQ=="}"#).status
                == 404)
        #expect(try fixture.keys.put("a") == 2)
    }

    @Test func aWatchEndsWithItsClientOrWithTheServer() throws {
        let fixture = try KeysCluster(["--max-watchers", "2"])
        let create = #"{"create_request":{"key":"YQ=="}}"#
        let first = try watch(fixture, create + "\n" + #"{"create_request":{"key":"Yg=="}}"#)
        #expect(try line(first).watchID == 1)
        try fixture.keys.put("b")
        #expect(try line(first).events.map(\.kv.key) == [[98]])
        first.endOutput()
        #expect(first.endsWithin(milliseconds: 20_000))
        // The limit of watchers leaves room only if the first two are gone.
        let second = try watch(fixture, create)
        try fixture.keys.put("a")
        #expect(try line(second).events.count == 1)
        fixture.cluster.members[0]?.kill(SIGTERM)
        let last = String(decoding: try #require(try second.chunk()), as: UTF8.self)
        #expect(last.hasPrefix(#"{"error":{"grpc_code":14,"http_code":503,"#))
        #expect(try second.chunk() == nil)
    }

    @Test func aWatcherThatDoesNotReadLosesNothing() throws {
        let fixture = try KeysCluster()
        let watcher = try watch(fixture, #"{"create_request":{"key":"YQ=="}}"#)
        // The sockets hold less than this.
        let (count, value) = (60, [UInt8](repeating: 0, count: 100_000))
        let last = try (0..<count).map { _ in try fixture.keys.put("a", value) }.last
        var revisions: [Int64] = []
        while revisions.last != last {
            let text = String(decoding: try #require(try watcher.chunk()), as: UTF8.self)
            try #require(text.hasPrefix(#"{"result":"#) && text.hasSuffix("}\n"))
            revisions += text.components(separatedBy: #""mod_revision":""#).dropFirst()
                .compactMap { Int64($0.prefix(while: \.isNumber)) }
        }
        #expect(revisions == (0..<count).map { Int64($0) + 2 })
    }

    @Test func largeAnswersAreMadeAsTheClientReads() throws {
        let fixture = try KeysCluster()
        let value = [UInt8](repeating: 7, count: 100_000)
        for index in 0..<300 { try fixture.keys.put("k\(index)", value) }
        let (before, stalled) = (try fixture.residentBytes(), try fixture.cluster.client(0))
        try stalled.send(post("/v3/kv/range", #"{"key":"AA==","range_end":"AA=="}"#))
        #expect(try stalled.head().status == 200)
        let http = try fixture.cluster.client(0)
        let page = try http.json(
            "POST", "/v3/kv/range", #"{"key":"AA==","range_end":"AA==","limit":8}"#)
        #expect(page["Transfer-Encoding"] == "chunked")
        #expect(
            try RangeResponse(json: page.body)
                == fixture.keys.range(RangeRequest(key: [0], rangeEnd: [0], limit: 8)))
        #expect(try http.request("GET", "/version").status == 200)
        // The whole answer has 40 MB.
        #expect(try fixture.residentBytes() - before < 25 << 20 || isSanitized)
    }
}
