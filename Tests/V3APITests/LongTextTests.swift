import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing
import V3Model

/// A client's text costs time in proportion to its size, and little of it reaches a file.
@Suite(.long, .serialized) struct LongTextTests {
    /// Swift sorts combining marks by insertion when it compares or hashes a string.
    private static let marks = ["\u{301}", "\u{316}"].map { String(repeating: $0, count: 8000) }
        .joined()
    /// As many bytes and scalars, in sorted order.
    private static let sortedMarks = String(repeating: "\u{301}", count: 16_000)

    private static func requests(with text: String) -> [String: String] {
        func request(_ line: String, _ header: String = "Accept: */*", body: String = "") -> String
        {
            let host = header.hasPrefix("Host") ? "" : "Host: localhost\r\n"
            return "\(line) HTTP/1.1\r\n\(host)\(header)\r\nContent-Length: \(body.utf8.count)"
                + "\r\nConnection: close\r\n\r\n\(body)"
        }
        let json = "Content-Type: application/json"
        let urls = #"{"peerURLs":["h\#(text)://127.0.0.1:1"]}"#
        return [
            "content type": request("GET /version", "Content-Type: a\(text)"),
            "connection": request("GET /version", "Connection: c\(text) "),
            "via": request("GET /version", "Via: v\(text)"),
            "origin": request("PUT /v2/keys/a", "Origin: http://l\(text)"),
            "host": request("GET /version", "Host: l\(text)"),
            "token": request("POST /v3/kv/range", "Authorization: t\(text)"),
            "path": request("POST /v3/k\(text)"),
            "probe": request("GET /livez?e\(text)"),
            "peer path": request("GET /r\(text)"),
            "sender": request("GET /version", "X-Server-From: 1\r\nX-Etcd-Cluster-ID: c\(text)"),
            "field": request("POST /v2/members", json, body: #"{"p\#(text)":1}"#),
            "v2 URL": request("POST /v2/members", json, body: urls),
            "v3 URL": request("POST /v3/cluster/member/add", json, body: urls),
            "level": request("PUT /config/local/log", json, body: #"{"Level":"D\#(text)"}"#),
        ]
    }

    enum Port: CaseIterable { case client, metrics, peer, proxy, discovery }

    /// Returns the process that has the port, beside or in the place of the cluster's member.
    private func start(_ port: Port, at number: Int, _ cluster: KvdCluster) throws -> KvdProcess {
        let url = "http://127.0.0.1:\(number)"
        let pages = ["--cors=http://other", "--host-whitelist=localhost,127.0.0.1"]
        let own = ["--data-dir", cluster.folder.path("own"), "--listen-client-urls", url]
        let peers = "http://127.0.0.1:\(cluster.peerPorts[0])"
        let arguments: [String]
        switch port {
        case .client, .metrics, .peer:
            let both = "--listen-client-urls=\(cluster.setups[0].clientURL),\(url)"
            let other = port == .peer ? "peer-urls=\(peers)," : "metrics-urls="
            let flag = port == .client ? both : "--listen-\(other)\(url)"
            try cluster.startAndWait(0, adding: pages + [flag])
            return try #require(cluster.members[0])
        case .proxy:
            try cluster.started()
            arguments = own + pages + ["--proxy=on", "--initial-cluster=m1=\(peers)"]
        case .discovery:
            arguments =
                ["discovery"] + own + ["--advertise-client-urls", url, "--listen-peer-urls", peers]
        }
        let process = try KvdProcess(
            arguments: arguments, clientPort: number, logPath: cluster.folder.path("own.log"))
        try process.waitForLog(port == .proxy ? "endpoints found" : "ready to serve")
        return process
    }

    @Test(arguments: Port.allCases) func combiningMarksCostNoMoreInAnyOrder(on port: Port) throws {
        let (cluster, number) = (try KvdCluster(size: 1), try FreePorts.take(1)[0])
        let server = try start(port, at: number, cluster)
        defer { withExtendedLifetime(cluster) {} }
        func cost(_ request: String) throws -> Duration {
            try server.cost {
                let connection = try HTTPConnection(port: number)
                try connection.send(Array(request.utf8))
                _ = try connection.response()
            }
        }
        let plain = Self.requests(with: Self.sortedMarks)
        for (name, request) in Self.requests(with: Self.marks) {
            let usual = try cost(#require(plain[name]))
            #expect(try cost(request) < usual * 10, "\(name)")
        }
    }

    @Test func refusalsWriteLittle() throws {
        let folder = try TemporaryDirectory()
        let (audit, cluster) = (folder.path("audit.log"), try KvdCluster(size: 1))
        try cluster.startAndWait(
            0, adding: ["--audit-log", audit, "--bcrypt-cost=4", "--max-request-bytes=70000"])
        let client = try cluster.client(0)
        for path in ["user/add", "user/grant", "enable"] {
            let root = #"{"name":"root","password":"p","user":"root","role":"root"}"#
            try #require(try client.json("POST", "/v3/auth/\(path)", root).status == 200)
        }
        let long = String(repeating: "n", count: 39_999)
        let key = Data(long.utf8).base64EncodedString()
        _ = try client.json("POST", "/v3/kv/range", #"{"key":"\#(key)","range_end":"\#(key)"}"#)
        _ = try client.json("POST", "/v3/auth/authenticate", #"{"name":"a\#(Self.sortedMarks)"}"#)
        _ = try client.request("PUT", "/v2/keys/\(long)")
        _ = try client.json("POST", "/v3/kv/put", #"{"key":"\#(key + key)"}"#)
        let deletion = #"{"request_delete_range":{"key":"YQ=="}}"#
        let deletions = Array(repeating: deletion, count: 100).joined(separator: ",")
        _ = try client.json("POST", "/v3/kv/txn", #"{"success":[\#(deletions)]}"#)
        _ = try client.request("PUT", "/v2/auth/users/\(long)")
        _ = try client.request("PUT", "/v2/keys/a", headers: "Origin: http://\(long)\r\n")
        let member = try #require(cluster.members[0])
        member.stop(SIGTERM)
        let lines = try String(contentsOfFile: audit, encoding: .utf8)
        #expect(lines.ranges(of: #""cut":true"#).count == 4)
        #expect(lines.ranges(of: "DeleteRange").count == 16)
        for text in [lines, member.log] {
            #expect(text.utf8.split(separator: 10).allSatisfy { $0.count < 4000 })
        }
    }

    @Test func aSnapshotThatItsClientEndsLeavesOneLine() throws {
        let folder = try TemporaryDirectory()
        let server = try KeysCluster(["--audit-log", folder.path("audit")])
        for number in 0..<20 {
            try server.keys.put("\(number)", Array(repeating: 1, count: 1 << 20))
        }
        let call = try server.keys.grpc.start("/etcdserverpb.Maintenance/Snapshot", EmptyMessage())
        _ = try call.receiveBytes()
        call.cancel()
        func lineCount() throws -> Int {
            try String(contentsOfFile: folder.path("audit"), encoding: .utf8)
                .ranges(of: "Snapshot").count
        }
        try waitUntil("the line") { try lineCount() > 0 }
        server.cluster.members[0]?.stop(SIGTERM)
        #expect(try lineCount() == 1)
    }
}
