import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Unix sockets, and the other ways to listen that etcd 3 added.
@Suite struct ListenerTests {
    private let folder: TemporaryDirectory

    init() throws { folder = try TemporaryDirectory() }

    private func socket(_ name: String, _ scheme: String = "unix") -> String {
        "\(scheme)://\(folder.path(name))"
    }

    /// Starts a member whose peer URL is the socket `NAME.peer`.
    private func start(
        _ name: String, of names: [String]? = nil, peers scheme: String = "unix", clients: String,
        _ more: [String] = []
    ) throws -> KvdProcess {
        let peer = socket("\(name).peer", scheme)
        let cluster = (names ?? [name]).map { "\($0)=\(socket("\($0).peer", scheme))" }
        return try KvdProcess(
            arguments: [
                "--name=\(name)", "--data-dir=\(folder.path(name))", "--listen-peer-urls=\(peer)",
                "--initial-advertise-peer-urls=\(peer)", "--listen-client-urls=\(clients)",
                "--advertise-client-urls=\(clients)",
                "--initial-cluster=\(cluster.joined(separator: ","))", "--heartbeat-interval=20",
                "--election-timeout=200",
            ] + more, clientPort: 0, logPath: folder.path("\(name).log"))
    }

    private func curl(_ words: [String]) throws -> String {
        try Invocation(["/usr/bin/curl", "-sS", "--noproxy", "*", "--max-time", "20"] + words).run()
            .output
    }

    private func waitForWrite(_ member: KvdProcess, _ base: String, _ more: [String] = []) throws {
        try waitUntil("a write to \(base); the log:\n\(member.log)") {
            try curl(more + ["-XPUT", "-d", "value=1", "\(base)/v2/keys/k"]).contains(#""set""#)
        }
    }

    private func through(_ name: String) -> [String] { ["--unix-socket", folder.path(name)] }

    @Test func membersAndAProxyWorkByUnixSocketsAlone() throws {
        let first = try start("a", of: ["a", "b"], clients: socket("a.sock"))
        let second = try start("b", of: ["a", "b"], clients: socket("b.sock"))
        let proxy = try start("p", of: ["a", "b"], clients: socket("p.sock"), ["--proxy=on"])
        try waitForWrite(first, "http://localhost", through("a.sock"))
        try waitForWrite(proxy, "http://localhost", through("p.sock"))
        second.stop(SIGKILL)
        let again = try start("b", of: ["a", "b"], clients: socket("b.sock"))
        try waitForWrite(again, "http://localhost", through("b.sock"))
        again.stop(SIGTERM)
        #expect(!FileManager.default.fileExists(atPath: folder.path("b.sock")))
    }

    @Test func unixsSocketsHaveTLS() throws {
        let authority = try TestAuthority("one", in: folder.path("one"))
        let issued = try authority.issue("member", names: "DNS:localhost")
        let flags =
            ["", "peer-"].flatMap {
                ["--\($0)cert-file=\(issued.certificate)", "--\($0)key-file=\(issued.key)"]
            } + ["--peer-trusted-ca-file=\(authority.certificate)", "--enable-v2"]
        let members = try ["a", "b"].map {
            try start(
                $0, of: ["a", "b"], peers: "unixs", clients: socket("\($0).sock", "unixs"), flags)
        }
        try withExtendedLifetime(members) {
            try waitForWrite(
                members[0], "https://localhost",
                through("a.sock") + ["--cacert", authority.certificate])
        }
    }

    @Test func aFileOrALiveSocketIsNotReplaced() throws {
        let running = try start("a", clients: socket("a.sock"))
        try waitForWrite(running, "http://localhost", through("a.sock"))
        try "text".write(toFile: folder.path("file"), atomically: true, encoding: .utf8)
        for (name, reason) in [("a.sock", "address already in use"), ("file", "not a socket")] {
            let refused = try start("b", clients: socket(name))
            #expect(refused.wait() == 1)
            #expect(refused.log.contains(reason), "\(refused.log)")
        }
        #expect(try String(contentsOfFile: folder.path("file"), encoding: .utf8) == "text")
        try waitForWrite(running, "http://localhost", through("a.sock"))
    }

    @Test func aMemberStartsWithoutItsLogFileAndItsMetricsPort() throws {
        let member = try start(
            "a", clients: socket("a.sock"),
            [
                "--listen-metrics-urls=\(socket("no/metrics"))", "--log-level=fatal",
                "--log-outputs=\(folder.path("no/log"))",
            ])
        try waitForWrite(member, "http://localhost", through("a.sock"))
        #expect(member.log.contains("Create its directory"))
        #expect(member.log.contains("a metrics port is not opened"))
    }

    @Test func onePortServesHTTPAndHTTPS() throws {
        let ports = try FreePorts.take(2)
        let authority = try TestAuthority("one", in: folder.path("one"))
        let issued = try authority.issue("member")
        let (plain, secure) = ("http://127.0.0.1:\(ports[0])", "https://127.0.0.1:\(ports[0])")
        let metrics = "https://127.0.0.1:\(ports[1])"
        let member = try start(
            "a", clients: "\(plain),\(secure),\(plain)",
            [
                "--cert-file=\(issued.certificate)", "--key-file=\(issued.key)",
                "--trusted-ca-file=\(authority.certificate)", "--listen-metrics-urls=\(metrics)",
            ])
        let trust = ["--cacert", authority.certificate]
        let login = trust + ["--cert", issued.certificate, "--key", issued.key]
        try waitForWrite(member, plain)
        try waitForWrite(member, secure, login)
        for base in [secure, metrics] {
            #expect(try curl(login + ["\(base)/livez"]) == "ok\n")
            #expect(try curl(trust + ["\(base)/livez"]) != "ok\n")
        }
    }

    @Test func theHTTPURLsTakeTheAPIFromTheClientURLs() throws {
        let ports = try FreePorts.take(2)
        let member = try start(
            "a", clients: "http://127.0.0.1:\(ports[0])",
            ["--listen-client-http-urls=http://127.0.0.1:\(ports[1])"])
        try waitForWrite(member, "http://127.0.0.1:\(ports[1])")
        let client = try HTTPConnection(port: ports[0])
        #expect(throws: HTTPConnectionError.self) { try client.request("GET", "/v2/keys/k") }
    }

    @Test func twoMembersShareAPortIfBothAllowIt() throws {
        let url = "http://127.0.0.1:\(try FreePorts.take(1)[0])"
        let members = try ["a", "b"].map {
            try start($0, clients: "\(url),\(socket("\($0).sock"))", ["--socket-reuse-port"])
        }
        try waitForWrite(members[0], "http://localhost", through("a.sock"))
        try waitForWrite(members[1], "http://localhost", through("b.sock"))
        #expect(try start("c", clients: url).wait() == 1)
        withExtendedLifetime(members) {}
    }
}
