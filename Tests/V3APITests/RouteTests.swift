import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The routes of HTTP over HTTP/2, on a real member.
@Suite struct RouteTests {
    private let cluster: KvdCluster

    init() throws { cluster = try KvdCluster(size: 1) }

    private func start(_ flags: [String] = [], windowBytes: Int = 1 << 20) throws -> GRPCClient {
        try cluster.start(0, adding: flags)
        try cluster.waitReady()
        return try GRPCClient(port: cluster.clientPorts[0], windowBytes: windowBytes)
    }

    private func waitForWatchers(_ count: Int) throws {
        try waitUntil("\(count) watchers") {
            try cluster.client(0).request("GET", "/v2/stats/store").text
                .contains("\"watchers\":\(count)}")
        }
    }

    @Test func bothVersionsOfHTTPGiveTheSameAnswers() throws {
        let client = try start(["--cors=*"])
        #expect(try client.request("PUT", "/v2/keys/ä b", "value=1").status == 201)
        let requests = [
            "GET /v2/keys/%C3%A4%20b", "HEAD /v2/keys/", "GET /v2/keys/none", "GET /v2/members",
            "GET /version", "GET /health", "GET /ui/", "GET /v2//keys", "GET /none",
            "PATCH /v2/keys", "OPTIONS /v3/kv/put", "GET /v3/kv/put", "POST /v3/none",
            "POST /v3/kv/range", "POST /v3/cluster/member/list",
        ]
        for words in requests.map({ $0.split(separator: " ").map(String.init) }) {
            let old = try cluster.client(0).request(words[0], words[1])
            let new = try client.request(words[0], words[1])
            #expect(new.status == old.status && new.text == old.text, "\(words)")
            for header in old.headers where !["Date", "X-Raft-Index"].contains(header.name) {
                #expect(new.headers[header.name.lowercased()] == header.value, "\(words)")
            }
        }
        #expect(try client.request("GET", "/metrics").text.contains("etcd_server_has_leader 1"))
    }

    @Test func aFloodOfReportsDoesNotOccupyTheEngine() throws {
        let client = try start(["--client-threads=2"])
        try waitUntil("a refusal") {
            let streams = try (0..<200).map { _ in try client.begin("GET", "/metrics") }
            return try streams.map { try $0.text() }.contains { $0.contains("ask less often") }
        }
    }

    @Test(arguments: [[], ["--client-threads=2"]])
    func watchesShareAConnectionWithOtherRequests(threads: [String]) throws {
        let client = try start(threads)
        let poll = try client.watch("/v2/keys/a?wait=true")
        let stream = try client.watch("/v2/keys/a?wait=true&stream=true")
        let json = try client.begin("POST", "/v3/watch", #"{"create_request":{"key":"YQ=="}}"#)
        #expect(try json.text(lines: 1).contains("created"))
        for value in 1...3 { _ = try client.request("PUT", "/v2/keys/a", "value=\(value)") }
        #expect(try client.request("POST", "/v3/kv/put", #"{"key":"YQ=="}"#).status == 200)

        let event = try poll.text()
        #expect(event.hasPrefix("{") && event.contains(#""value":"1""#))
        #expect(try stream.text(lines: 3).hasPrefix(event))
        #expect(try json.text(lines: 1).contains("events"))
        try waitForWatchers(1)
        stream.cancel()
        try waitForWatchers(0)
    }

    @Test func aStreamThatIsNotReadWaitsAndLosesNothing() throws {
        let client = try start(windowBytes: 20_000)
        let stream = try client.watch("/v2/keys/d?wait=true&stream=true&recursive=true")
        let value = "value=" + String(repeating: "v", count: 100_000)
        for key in 0..<20 {
            #expect(try client.request("PUT", "/v2/keys/d/\(key)", value).status == 201)
        }
        let keys = try stream.text(lines: 20).split(separator: "\n").map {
            $0.prefix(100).firstMatch(of: /\/d\/(\d+)/).flatMap { Int($0.1) }
        }
        #expect(keys == Array(0..<20))
        let listing = "/v2/keys/d?sorted=true"
        let whole = try cluster.client(0).request("GET", listing).text
        let isWhole = try client.request("GET", listing).text == whole
        #expect(isWhole && whole.utf8.count > 2_000_000)
    }

    @Test func authHolds() throws {
        let client = try start()
        let user = #"{"user":"root","password":"p"}"#
        let json = ["content-type": "application/json"]
        #expect(try client.request("PUT", "/v2/auth/users/root", user, headers: json).status == 201)
        #expect(try client.request("PUT", "/v2/auth/enable").status == 200)
        let root = ["authorization": "Basic " + Data("root:p".utf8).base64EncodedString()]
        #expect(try client.request("GET", "/v2/auth/users", headers: root).status == 200)
        // The credentials of one stream say nothing about the next.
        #expect(try client.request("GET", "/v2/auth/users").status == 401)
        #expect(try client.request("GET", "/v2/admin/backup").status == 401)
        #expect(try client.request("POST", "/v3/kv/put", #"{"key":"YQ=="}"#).status == 403)
    }

    @Test func limitsHoldAndEndOnlyTheirStream() throws {
        let client = try start([
            "--compatibility=etcd2", "--max-request-bytes=2000", "--host-whitelist=127.0.0.1",
        ])
        func put(_ form: String = "value=1", _ headers: [String: String] = [:]) throws -> Int {
            try client.request("PUT", "/v2/keys/a", form, headers: headers).status
        }
        #expect(try put("value=" + String(repeating: "v", count: 3000)) == 413)
        #expect(try put("value=1", [":authority": "other"]) == 421)
        #expect(try put("value=1", ["origin": "http://other"]) == 403)
        let many = Dictionary(uniqueKeysWithValues: (0..<300).map { ("h\($0)", "") })
        #expect(try put("value=1", many) == 431)
        for length in ["9", "3", "x", "\(Int.min)"] {
            #expect(throws: GRPCClientError.reset(1)) {
                try put("value=1", ["content-length": length])
            }
        }
        #expect(throws: GRPCClientError.reset(1)) { try put("value=1", ["a": "b\r\nc: d"]) }
        #expect(try client.request("GET", "/v2/keys/a").status == 404)
        #expect(try put("value=1", ["long": String(repeating: "l", count: 40_000)]) == 201)
        try waitUntil("the lines of the log") {
            let log = cluster.members[0]?.log ?? ""
            return log.contains("HTTP/2 from 127.0.0.1: refused a request: the value of a header")
                && log.contains("differs from its content-length")
        }
    }

    /// After a complete response without an event, a client would not try another member.
    @Test func aStopResetsAWatch() throws {
        let poll = try start().watch("/v2/keys/a?wait=true")
        cluster.members[0]?.kill(SIGTERM)
        #expect(throws: GRPCClientError.reset(2)) { try poll.text() }
        cluster.members[0]?.wait()
    }
}
