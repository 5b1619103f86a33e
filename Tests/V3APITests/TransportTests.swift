import Foundation
import ProcessSupport
import TestSupport
import Testing
import V3Model

/// gRPC on the ports of a real member: TLS, separate ports, the proxy and the flags.
@Suite struct TransportTests {
    private static let health = "/grpc.health.v1.Health/Check"

    private let cluster: KvdCluster
    private let otherPort: Int
    private var port: Int { cluster.clientPorts[0] }

    init() throws { (cluster, otherPort) = (try KvdCluster(size: 1), try FreePorts.take(1)[0]) }

    private func isServing(_ port: Int) -> Bool {
        (try? GRPCClient(port: port).call(Self.health, bytes: [])) == [8, 1]
    }

    /// Returns the flags for TLS on the client port, and the file of the authority.
    private func secure() throws -> (flags: [String], authority: String) {
        let authority = try TestAuthority("ca", in: cluster.folder.path("ca"))
        let server = try authority.issue("server")
        return (
            ["--cert-file", server.certificate, "--key-file", server.key], authority.certificate
        )
    }

    /// Returns the version of HTTP, the status, and the response as text.
    private func curl(_ path: String, _ authority: String, _ more: [String] = []) throws -> String {
        let words = [
            "curl", "-s", "--noproxy", "*", "--cacert", authority, "-w",
            " %{http_version} %{http_code}",
        ]
        return try Invocation(words + more + ["https://127.0.0.1:\(otherPort)\(path)"]).run().output
    }

    /// Returns the protocol that a TLS handshake chooses.
    private func chosen(from offer: String, on port: Int) throws -> Substring? {
        let words = ["openssl", "s_client", "-connect", "127.0.0.1:\(port)", "-alpn", offer]
        let output = try Invocation(words).run(within: .seconds(30)).output
        return output.firstMatch(of: /ALPN protocol: (\S+)/)?.1
    }

    private func callsHealthWithTLS(_ authority: String) throws -> Bool {
        let request = cluster.folder.path("request")
        try Data(count: 5).write(to: URL(filePath: request))
        // Without ALPN, curl sends the preface at once, as a gRPC client does.
        let words = [
            "--no-alpn", "--http2-prior-knowledge", "-H", "content-type: application/grpc",
            "--data-binary", "@\(request)",
        ]
        return try curl(Self.health, authority, words).hasSuffix("\u{8}\u{1} 2 200")
    }

    @Test func withTLSAClientThatOffersBothGetsHTTP2() throws {
        let (flags, authority) = try secure()
        let urls = "http://127.0.0.1:\(port),https://127.0.0.1:\(otherPort)"
        let metricsPort = try FreePorts.take(1)[0]
        let metrics = "--listen-metrics-urls=https://127.0.0.1:\(metricsPort)"
        try cluster.start(0, adding: flags + ["--listen-client-urls", urls, metrics])
        try cluster.waitReady()
        #expect(try chosen(from: "h2", on: otherPort) == "h2")
        #expect(try chosen(from: "http/1.1,h2", on: otherPort) == "h2")
        #expect(try chosen(from: "h2,http/1.1", on: metricsPort) == "http/1.1")
        #expect(try curl("/v2/keys", authority).hasSuffix(" 2 200"))
        #expect(try curl("/v2/keys", authority, ["--http1.1"]).hasSuffix(" 1.1 200"))
        #expect(try callsHealthWithTLS(authority))
    }

    @Test(arguments: [[], ["--client-threads=2"]])
    func aPortForHTTPLeavesTheOthersToGRPC(threads: [String]) throws {
        let (flags, authority) = try secure()
        let plainPort = try FreePorts.take(1)[0]
        let ports = [
            "--listen-client-http-urls=http://127.0.0.1:\(port)",
            "--listen-client-urls=http://127.0.0.1:\(plainPort),https://127.0.0.1:\(otherPort)",
        ]
        try cluster.start(0, adding: flags + ports + threads)
        try cluster.waitReady()
        #expect(isServing(plainPort))
        #expect(!isServing(port))
        #expect(try callsHealthWithTLS(authority))
        #expect(try curl("/v2/keys", authority).hasSuffix(" 2 415"))
        #expect(try curl("/v2/keys", authority, ["--http1.1"]).hasSuffix(" 000"))
        #expect(try GRPCClient(port: port).request("GET", "/v2/keys").status == 200)
    }

    @Test func aFullPortWithTLSRefusesInTheProtocolOfTheHandshake() throws {
        let (flags, authority) = try secure()
        let urls = "--listen-client-urls=http://127.0.0.1:\(port),https://127.0.0.1:\(otherPort)"
        try cluster.start(0, adding: flags + [urls, "--max-connections=1"])
        var watch: GRPCStream?
        try waitUntil("a watch") {
            watch = try? GRPCClient(port: port).start("/grpc.health.v1.Health/Watch", bytes: [])
            return (try? watch?.receiveBytes()) == [8, 1]
        }
        #expect(try curl("/version", authority).hasSuffix(" 2 503"))
        #expect(try curl("/version", authority, ["--http1.1"]).hasSuffix(" 1.1 503"))
        watch?.cancel()
    }

    @Test func aFullPortForGRPCSaysSo() throws {
        let ports = [
            "--listen-client-http-urls=http://127.0.0.1:\(otherPort)", "--max-connections=1",
        ]
        try cluster.start(0, adding: ports)
        var first: GRPCClient?
        try waitUntil("a connection") {
            first = try? GRPCClient(port: port)
            return first != nil
        }
        let watch = try #require(first).start("/grpc.health.v1.Health/Watch", bytes: [])
        #expect(try watch.receiveBytes() == [8, 1])
        let error = #expect(throws: V3Error.self) {
            try GRPCClient(port: port).call(Self.health, bytes: [])
        }
        #expect(error?.code == 14 && error?.message.contains("--max-connections") == true)
        watch.cancel()
    }

    @Test func aProxyRefusesGRPCWithASentence() throws {
        try cluster.startAll()
        try cluster.waitReady()
        let proxy = try KvdProcess(
            arguments: [
                "--proxy=on", "--data-dir", cluster.folder.path("proxy"),
                "--listen-client-urls=http://127.0.0.1:\(otherPort)",
                "--initial-cluster=m1=http://127.0.0.1:\(cluster.peerPorts[0])",
            ], clientPort: otherPort, logPath: cluster.folder.path("proxy.log"))
        try proxy.waitReady()
        let client = try GRPCClient(port: otherPort)
        let error = #expect(throws: V3Error.self) {
            try client.call("/etcdserverpb.KV/Range", bytes: [])
        }
        #expect(error?.code == 12 && error?.message.contains("--proxy") == true)
        proxy.kill(SIGTERM)
        try client.wait()
        proxy.wait()
    }

    @Test func theFlagsReachTheConnections() throws {
        let flags = [
            "--grpc-keepalive-min-time=0", "--grpc-keepalive-interval=1ms",
            "--max-concurrent-streams=1",
        ]
        try cluster.start(0, adding: flags)
        try cluster.waitReady()
        let client = try GRPCClient(port: port)
        for _ in 0..<10 { try client.ping() }
        try client.wait { client.pingsCount > 0 }
        let watch = try client.start("/grpc.health.v1.Health/Watch", bytes: [])
        #expect(try watch.receiveBytes() == [8, 1])
        let second = try client.open(Self.health)
        #expect(throws: GRPCClientError.timedOut) {
            try second.send(framed: GRPCStream.frame([]), timeout: .milliseconds(100))
        }
        watch.cancel()
        #expect(try second.receiveBytes() == [8, 1])
    }
}
