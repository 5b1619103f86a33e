import HTTPServer
import ProcessSupport
import TestSupport
import Testing
import V2API

/// Requests that a browser sends for an open web page.
@Suite struct WebPageTests {
    private func withNode(
        origins: Set<String> = [], hostNames: Set<String> = [], _ body: (SingleNode) throws -> Void
    ) throws {
        var configuration = ClientServerConfiguration()
        configuration.connections.allowedOrigins = origins
        configuration.connections.hostNames = hostNames
        try SingleNode.with(configuration, body)
    }

    private func answer(
        _ node: SingleNode, _ method: String, _ target: String, origin: String?,
        host: String? = nil,
        type: String = "application/x-www-form-urlencoded", body: String = "value=1"
    ) throws -> HTTPResponse {
        let client = try HTTPConnection(port: node.port)
        let host = host ?? "127.0.0.1:\(node.port)"
        try client.send(
            "\(method) \(target) HTTP/1.1\r\nHost: \(host)\r\n"
                + (origin.map { "Origin: \($0)\r\n" } ?? "")
                + "Content-Type: \(type)\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)")
        return try client.response()
    }

    /// A form of a foreign page: CVE-2018-1098.
    @Test func aForeignPageWritesNothing() throws {
        try withNode { node in
            let json = #"{"peerURLs":["http://127.0.0.1:1"]}"#
            let requests = [
                ("POST", "/v2/keys/a", "text/plain", ""), ("PUT", "/v2/keys/a", "", "value=1"),
                ("DELETE", "/v2/keys/a", "", ""), ("POST", "/v2/members", "application/json", json),
                ("PUT", "/config/local/log", "", #"{"Level":"DEBUG"}"#),
                ("PUT", "/v2/auth/enable", "", ""),
            ]
            for (method, target, type, body) in requests {
                for origin in ["http://evil.example", "null", "http://127.0.0.1:1"] {
                    let refused = try answer(
                        node, method, target, origin: origin, type: type, body: body)
                    #expect(refused.status == 403, "\(method) \(target) \(origin)")
                    #expect(refused.text.contains("add \(origin) to --cors"), "\(refused.text)")
                }
            }
            try #expect(answer(node, "GET", "/v2/keys/a", origin: nil).status == 404)
            #expect(
                try answer(node, "GET", "/v2/keys/", origin: "http://evil.example").status == 200)
        }
    }

    /// A foreign name that resolves to this member: CVE-2018-1099. The page and the request
    /// have the same one, and that proves nothing.
    @Test func aNameOfOnesOwnProvesNothing() throws {
        try withNode { node in
            let name = "rebound.example:\(node.port)"
            let refused = try answer(
                node, "PUT", "/v2/keys/a", origin: "http://\(name)", host: name)
            #expect(refused.status == 403)
        }
    }

    @Test func whoMayWrite() throws {
        try withNode(origins: ["http://board.example"]) { node in
            let places: [(origin: String?, host: String?)] = [
                (nil, nil), (nil, "any.example"), ("http://board.example", nil),
                // The advertised URL, whatever the request calls this member.
                ("http://127.0.0.1:\(node.port)", "any.example"),
                ("http://localhost:\(node.port)", "localhost:\(node.port)"),
                ("http://192.0.2.7", "192.0.2.7"), ("http://192.0.2.7", "192.0.2.7:80"),
                ("http://[2001:db8::1]:81", "[2001:DB8::1]:81"),
            ]
            for (origin, host) in places {
                let answer = try answer(
                    node, "PUT", "/v2/keys/a", origin: origin, host: host)
                #expect([200, 201].contains(answer.status), "\(origin ?? "") \(host ?? "")")
            }
            for (origin, host) in [
                ("http://192.0.2.7", "192.0.2.8"), ("http://192.0.2.7:81", "192.0.2.7:82"),
                ("http://board.example.evil.example", "h"),
            ] {
                #expect(
                    try answer(node, "PUT", "/v2/keys/a", origin: origin, host: host).status == 403)
            }
        }
    }

    @Test func allOriginsMayWriteIfAllAreAllowed() throws {
        try withNode(origins: ["*"]) { node in
            try #expect(answer(node, "PUT", "/v2/keys/a", origin: "null").status == 201)
        }
    }

    /// `--host-whitelist`, of which etcd 3 says the same.
    @Test func onlyNamesOnTheListAreAnswered() throws {
        // `h` is what `HTTPConnection` calls every server.
        try withNode(hostNames: ["kv.example", "::1", "127.0.0.1", "h"]) { node in
            for host in ["kv.example", "KV.example:2379", "[::1]:2379", "[::1]"] {
                #expect(
                    try answer(node, "GET", "/v2/keys/", origin: nil, host: host).status == 200)
            }
            for host in ["rebound.example", "rebound.example:2379", "kv.example.evil.example", ""] {
                let refused = try answer(node, "GET", "/v2/keys/", origin: nil, host: host)
                #expect(refused.status == 421, "\(host)")
                #expect(refused.text.contains("--host-whitelist"))
            }
            // A name on the list cannot be another host's.
            let own = try answer(
                node, "PUT", "/v2/keys/a", origin: "http://kv.example", host: "kv.example")
            #expect(own.status == 201)
        }
    }

    @Test func aStarOnTheListAdmitsAll() throws {
        try withNode(hostNames: ["*", "a"]) { node in
            try #expect(answer(node, "GET", "/v2/keys/", origin: nil, host: "b").status == 200)
        }
    }
}
