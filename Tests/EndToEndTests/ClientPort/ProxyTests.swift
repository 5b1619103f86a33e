import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// `kvd --proxy` before three members, all of them processes.
@Suite(.long, .timeLimit(.minutes(5 * Patience.factor))) struct ProxyTests {
    private let cluster: KvdCluster
    private let port: Int

    init() throws {
        cluster = try KvdCluster(size: 3)
        port = try FreePorts.take(1)[0]
    }

    private var peers: String { MemberSetup.list(cluster.setups) }

    private var dataDirectory: String { cluster.folder.path("proxy.etcd") }

    private func startProxy(
        _ arguments: [String], environment: [String: String] = [:], waits: Bool = true
    ) throws -> KvdProcess {
        let proxy = try KvdProcess(
            arguments: [
                "--data-dir", dataDirectory, "--listen-client-urls", "http://127.0.0.1:\(port)",
            ] + arguments,
            clientPort: port, logPath: cluster.folder.path("proxy-\(UUID().uuidString).log"),
            environment: environment)
        if waits { try waitForEndpoints(proxy) }
        return proxy
    }

    private func waitForEndpoints(_ proxy: KvdProcess) throws {
        try proxy.waitForLog("proxy: endpoints found [\"http://127.0.0.1:")
    }

    private func waitForClusterFile() throws {
        let file = dataDirectory + "/proxy/cluster"
        try waitUntil("the cluster file") {
            let text = (try? String(contentsOfFile: file, encoding: .utf8)) ?? ""
            return cluster.peerPorts.allSatisfy { text.contains("http://127.0.0.1:\($0)") }
        }
    }

    private func waitForAllEndpoints() throws {
        try waitUntil("all three endpoints") {
            let list = try HTTPConnection(port: port).request("GET", "/v2/config/local/proxy")
            return (list.json["endpoints"] as? [String])?.count == 3
        }
    }

    /// Twenty endpoints accept connections and never answer. If they were asked one after the
    /// other, the test would time out.
    @Test func addressesThatSwallowConnectionsHoldItUpForMomentsOnly() throws {
        try cluster.started()
        var silent: [Int32] = []
        defer { for socket in silent { close(socket) } }
        let ports = try FreePorts.take(20)
        for port in ports { silent.append(try Socket.listen(port)) }
        let swallowers = ports.enumerated().map { "a\($0)=http://127.0.0.1:\($1)" }
        let proxy = try startProxy(
            ["--proxy", "on", "--initial-cluster", (swallowers + [peers]).joined(separator: ",")])
        let get = try HTTPConnection(port: port).request("GET", "/v2/keys/_ready")
        #expect(get.status == 200, "\(proxy.log)")
    }

    @Test func unreadResponsesStayWithinTheMemoryLimit() throws {
        try cluster.started()
        let proxy = try startProxy([
            "--proxy", "on", "--initial-cluster", peers, "--max-memory-bytes", "\(32 << 20)",
        ])
        let (client, value) = (
            try HTTPConnection(port: port), String(repeating: "v", count: 900_000)
        )
        try #require(try client.request("PUT", "/v2/keys/a", form: "value=\(value)").status == 201)
        let stalled = try (0..<60).map { _ in
            let reader = try HTTPConnection(port: port)
            try reader.send("GET /v2/keys/a HTTP/1.1\r\nHost: localhost\r\n\r\n")
            return (reader, try reader.head())
        }
        try proxy.waitForLog("unread responses take too much memory")
        #expect(throws: (any Error).self) { try stalled[0].0.body(of: stalled[0].1) }
        #expect(try client.request("GET", "/v2/keys/a").body.count > value.count)
    }

    /// Each watch takes the connection to the member that has just brought a large response.
    @Test func readBuffersStayWithinTheMemoryLimit() throws {
        try cluster.started()
        let limit = 64 << 20
        let proxy = try startProxy([
            "--proxy", "on", "--initial-cluster", peers, "--max-memory-bytes", "\(limit)",
            "--proxy-dial-timeout", "30000",
        ])
        let form = "value=" + String(repeating: "v", count: 900_000)
        try waitUntil("the write") {
            try HTTPConnection(port: port).request(
                "PUT", "/v2/keys/a?noValueOnSuccess=true", form: form
            ).status < 300
        }
        let watchers = try (0..<300).map { _ in
            let client = try HTTPConnection(port: port)
            try #require(try client.request("GET", "/v2/keys/a").status == 200)
            try client.send("GET", "/v2/keys/a?wait=true")
            _ = try client.head()
            return client
        }
        #expect(ProcessFiles.number("RssAnon", of: proxy.processID) ?? .max < limit)
        withExtendedLifetime(watchers) {}
    }

    @Test func itWritesReadsAndWatchesWhileMembersDie() throws {
        try cluster.started()
        let proxy = try startProxy(["--proxy", "on", "--initial-cluster", peers])
        try waitForAllEndpoints()
        let client = try HTTPConnection(port: port)
        let put = try client.request("PUT", "/v2/keys/a", form: "value=1")
        #expect(put.status == 201)
        #expect(put["x-etcd-index"] != nil)
        #expect(try client.request("GET", "/v2/keys/a").node["value"] as? String == "1")
        #expect(try cluster.client(2).request("GET", "/v2/keys/a?quorum=true").status == 200)

        // A stream through the proxy gets each event at once.
        let watcher = try HTTPConnection(port: port)
        try watcher.send("GET", "/v2/keys/w?wait=true&stream=true")
        #expect(try watcher.head().status == 200)
        for n in 1...3 {
            _ = try client.request("PUT", "/v2/keys/w", form: "value=\(n)")
            let event = try #require(try watcher.chunk())
            #expect(String(decoding: event, as: UTF8.self).contains("\"value\":\"\(n)\""))
        }

        // Members are killed and restarted in turn. Reads and writes through the proxy continue.
        for n in 0..<3 {
            cluster.killNine(n)
            for round in 0..<5 {
                try waitUntil("a write without member \(n)") {
                    let again = try HTTPConnection(port: port)
                    let answer = try again.request(
                        "PUT", "/v2/keys/k\(n)-\(round)", form: "value=\(n)")
                    return answer.status < 300
                }
                let get = try HTTPConnection(port: port).request(
                    "GET", "/v2/keys/k\(n)-\(round)?quorum=true")
                #expect(get.node["value"] as? String == "\(n)")
            }
            try cluster.start(n)
            try cluster.members[n]?.waitReady()
        }
        try proxy.waitForLog("proxy: marked endpoint http://127.0.0.1:")

        // With all members down, the body names the endpoints.
        for n in 0..<3 { cluster.killNine(n) }
        let down = try HTTPConnection(port: port).request("GET", "/v2/keys/a")
        #expect(down.status == 503)
        let message = try #require(down.json["message"] as? String)
        #expect(message.hasPrefix("proxy: "))
        // Endpoints that failed a moment ago are skipped.
        let tried = cluster.clientPorts.filter { message.contains("http://127.0.0.1:\($0): ") }
        #expect(!tried.isEmpty, "\(message)")
        // The members return, and the proxy finds them by itself.
        try cluster.startAll()
        try waitUntil("a read after all came back") {
            let answer = try? HTTPConnection(port: port).request("GET", "/v2/keys/a?quorum=true")
            return answer?.node["value"] as? String == "1"
        }
        #expect(proxy.stop(SIGTERM) == -SIGTERM)
    }

    @Test func aRestartNeedsItsDataDirOnly() throws {
        try cluster.started()
        do {
            let proxy = try startProxy(["--proxy", "on", "--initial-cluster", peers])
            try waitForClusterFile()
            try proxy.waitForLog("etcdmain: proxy: using peer urls [http://127.0.0.1:")
            #expect(
                proxy.log.contains(
                    "etcdmain: proxy: listening for client requests on http://127.0.0.1:\(port)"))
            proxy.stop(SIGKILL)
        }
        // The environment has the settings, as with cloud-config. Only one member is left.
        cluster.killNine(0)
        let proxy = try startProxy([], environment: ["ETCD_PROXY": "on"])
        try proxy.waitForLog("the server is already initialized as proxy before")
        try waitUntil("a write") {
            let answer = try? HTTPConnection(port: port).request(
                "PUT", "/v2/keys/a", form: "value=1")
            return answer.map { $0.status < 300 } ?? false
        }
    }

    @Test func readonly() throws {
        try cluster.started()
        let proxy = try startProxy(["--proxy", "readonly", "--initial-cluster", peers])
        let client = try HTTPConnection(port: port)
        #expect(try client.request("GET", "/v2/keys/_ready").status == 200)
        let put = try client.request("PUT", "/v2/keys/a", form: "value=1")
        #expect(put.status == 501)
        #expect(put.body.isEmpty)
        #expect(try client.request("GET", "/v2/keys/a").status == 404)
        withExtendedLifetime(proxy) {}
    }

    /// The proxy refuses invalid and ambiguous requests as a member does. Valid ones have the same
    /// meaning for both.
    @Test func shapesAreTakenAndRefusedAsByAMember() throws {
        try cluster.started()
        let proxy = try startProxy(["--proxy", "on", "--initial-cluster", peers])
        let put = "PUT /v2/keys/shape HTTP/1.1\r\nHost: h\r\n"
        let form = "Content-Type: application/x-www-form-urlencoded\r\n"
        let shapes = [
            put + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
            put + "Content-Length: 3\r\nContent-Length: 4\r\n\r\nabcd",
            put + "Content-Length: 3\r\nContent-Length: 3\r\n\r\nabc",
            put + "Content-Length: +3\r\n\r\nabc", put + "Content-Length: -3\r\n\r\nabc",
            put + "Content-Length: 0x3\r\n\r\nabc", put + "Content-Length: 3 3\r\n\r\nabc",
            put + "Content-Length: 99999999999999999999\r\n\r\nabc",
            put + "Content-Length : 3\r\n\r\nabc",
            put + "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n",
            put + "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n",
            put + "Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n",
            put + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
            put + "Transfer-Encoding: chunked\r\n\r\n-1\r\n\r\n",
            put + "Transfer-Encoding: chunked\r\n\r\nfffffffffffffffff\r\n\r\n",
            put + "Transfer-Encoding: chunked\r\n\r\n3\r\nabcd\r\n0\r\n\r\n",
            put + "X-A: b\r\n folded: c\r\n\r\n", put + "X-A: b\u{0}c\r\n\r\n",
            put + "X A: b\r\n\r\n", put + ": b\r\n\r\n", put + "X-A\r\n\r\n",
            put + "Host: other\r\n\r\n", "PUT /v2/keys/shape HTTP/1.1\r\n\r\n",
            "GET /v2/keys HTTP/1.1\nHost: h\n\n", "GET /v2/keys HTTP/2.0\r\nHost: h\r\n\r\n",
            "GET /v2/keys\r\n\r\n", "get /v2/keys HTTP/1.1\r\nHost: h\r\n\r\n",
            "GET  /v2/keys HTTP/1.1\r\nHost: h\r\n\r\n", "\u{16}\u{3}\u{1}\r\n\r\n",
            "FOO /v2/keys HTTP/1.1\r\nHost: h\r\n\r\n",
            "FOO /v2/stats/self HTTP/1.1\r\nHost: h\r\n\r\n",
            "PATCH /v2/keys HTTP/1.1\r\nHost: h\r\n\r\n",
            "CONNECT h:1 HTTP/1.1\r\nHost: h\r\n\r\n",
            "GET /v2/keys/ключ HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n",
            "GET http://x/v2/keys/_ready HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n",
            "GET /v2/keys/_ready HTTP/1.0\r\n\r\n",
            put + "Expect: something\r\n\r\n", put + form + "Content-Length: 7\r\n\r\nvalue=1",
            put + form + "Transfer-Encoding: chunked\r\n\r\n7\r\nvalue=1\r\n0\r\n\r\n",
        ]
        for shape in shapes {
            let answers = try [cluster.clientPorts[0], port].map { port in
                let client = try HTTPConnection(port: port)
                // A refused client may find its connection closed while it still sends.
                try? client.send(Array(shape.utf8))
                return try client.head()
            }
            let name = shape.prefix(120)
            // One request creates the key, and the other sets it.
            let statuses = answers.map { $0.status == 201 ? 200 : $0.status }
            #expect(statuses[0] == statuses[1], "\(name)")
            #expect(answers[0]["allow"] == answers[1]["allow"], "\(name)")
        }
        try proxy.waitForLog("speaks TLS to a port without it")
    }

    /// An existing data dir overrides the flags, as in etcd.
    @Test func theDataDirSaysWhoIsStarted() throws {
        // A data dir of a member starts the member.
        try cluster.started()
        cluster.killNine(0)
        try cluster.start(0, adding: ["--proxy", "on"])
        let member = try #require(cluster.members[0])
        try member.waitReady()
        try member.waitForLog("W | etcdmain: --proxy HAS NO EFFECT: a cluster member")
        #expect(!member.log.contains("THIS PROCESS IS A PROXY"))
        // A data dir of a proxy starts the proxy.
        let first = try startProxy(["--proxy", "on", "--initial-cluster", peers])
        #expect(!first.log.contains("THIS PROCESS IS A PROXY"))
        try waitForClusterFile()
        first.stop(SIGKILL)
        let proxy = try startProxy(["--advertise-client-urls", "http://127.0.0.1:\(port)"])
        try proxy.waitForLog("C | etcdmain: THIS PROCESS IS A PROXY, NOT A MEMBER: it was")
        #expect(try HTTPConnection(port: port).request("GET", "/v2/keys/_ready").status == 200)
        proxy.stop(SIGKILL)
    }

    @Test func dirsOfNobodyAreRefused() throws {
        let arguments = ["--proxy", "on", "--initial-cluster", "x=http://127.0.0.1:1"]
        try FileManager.default.createDirectory(
            atPath: dataDirectory + "/member", withIntermediateDirectories: true)
        var process = try startProxy(arguments, waits: false)
        #expect(process.wait() == 1)
        #expect(
            process.log.contains("belongs to a member. Start without --proxy"), "\(process.log)")
        try FileManager.default.createDirectory(
            atPath: dataDirectory + "/proxy", withIntermediateDirectories: true)
        process = try startProxy(arguments, waits: false)
        #expect(process.wait() == 1)
        #expect(
            process.log.contains(
                "C | etcdmain: invalid datadir. Both member and proxy directories exist."))
        try FileManager.default.removeItem(atPath: dataDirectory + "/member")
        process = try startProxy(
            ["--listen-client-urls", "https://127.0.0.1:\(port)"] + arguments, waits: false)
        #expect(process.wait() == 1)
        try process.waitForLog("KeyFile and CertFile are not presented")
    }
}
