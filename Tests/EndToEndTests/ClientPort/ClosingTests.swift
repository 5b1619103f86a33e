import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// A connection that closes after an answer delivers all of it, however slowly the client reads.
@Suite(.long, .serialized, .timeLimit(.minutes(5 * Patience.factor))) struct ClosingTests {
    enum Port: CaseIterable {
        case member, secureMember, proxy, secureProxy

        var isSecure: Bool { self == .secureMember || self == .secureProxy }
        var isProxy: Bool { self == .proxy || self == .secureProxy }
    }

    /// A member with the directory `d` of two large values, and the process that has the port.
    private struct Server {
        static let valueBytes = 400_000
        let cluster: KvdCluster
        let process: KvdProcess
        private let number: Int
        private let isSecure: Bool

        init(_ port: Port, adding more: [String] = []) throws {
            cluster = try KvdCluster(size: 1, extra: [])
            (number, isSecure) = (try FreePorts.take(1)[0], port.isSecure)
            let url = "\(port.isSecure ? "https" : "http")://127.0.0.1:\(number)"
            var flags = more
            if port.isSecure {
                let own = try TestAuthority("one", in: cluster.folder.path("one")).issue("own")
                flags += ["--cert-file", own.certificate, "--key-file", own.key]
            }
            let both = [
                "--listen-client-urls", "http://127.0.0.1:\(cluster.clientPorts[0]),\(url)",
            ]
            try cluster.startAndWait(0, adding: port.isProxy ? [] : flags + both)
            for key in ["a", "b"] {
                let value = String(repeating: "~", count: Self.valueBytes)
                _ = try cluster.client(0).request(
                    "PUT", "/v2/keys/d/\(key)", form: "value=\(value)")
            }
            process =
                try port.isProxy
                ? Self.startProxy(of: cluster, flags + ["--listen-client-urls", url], port: number)
                : #require(cluster.members[0])
        }

        private static func startProxy(
            of cluster: KvdCluster, _ flags: [String], port: Int
        ) throws -> KvdProcess {
            let proxy = try KvdProcess(
                arguments: flags + [
                    "--proxy", "on", "--data-dir", cluster.folder.path("proxy"),
                    "--initial-cluster", "m1=http://127.0.0.1:\(cluster.peerPorts[0])",
                ], clientPort: port, logPath: cluster.folder.path("proxy.log"))
            try proxy.waitForLog("proxy: endpoints found")
            return proxy
        }

        /// Returns a client whose answer has begun.
        func ask(_ request: String) throws -> NarrowClient {
            let client = try NarrowClient(port: number, isSecure: isSecure)
            client.send(request)
            try client.awaitAnswer()
            return client
        }
    }

    private static let value = "GET /v2/keys/d/a HTTP/1.1\r\nHost: h\r\n\r\n"
    private static let listing = "GET /v2/keys/d HTTP/1.1\r\nHost: h\r\n\r\n"
    private static let listingOfHTTP10 = "GET /v2/keys/d HTTP/1.0\r\n\r\n"
    private static let lastValue =
        "GET /v2/keys/d/a HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"

    private func expect(
        _ text: String, hasValues count: Int, endsWith end: String = "}\n",
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let found = text.utf8.count { $0 == UInt8(ascii: "~") }
        #expect(found == count * Server.valueBytes, sourceLocation: sourceLocation)
        let tail = String(decoding: text.utf8.suffix(end.utf8.count), as: UTF8.self)
        #expect(tail == end, sourceLocation: sourceLocation)
    }

    @Test(arguments: Port.allCases) func theLastAnswerArrivesWhole(_ port: Port) throws {
        let server = try Server(port)
        expect(try server.ask(Self.lastValue).readToEnd(), hasValues: 1)
        expect(try server.ask(Self.listingOfHTTP10).readToEnd(), hasValues: 2)

        let halfClosed = try server.ask(Self.listing + Self.value + Self.value)
        halfClosed.endOutput()
        expect(try halfClosed.readToEnd(), hasValues: 4)

        let stillSending = try server.ask(Self.lastValue)
        expect(try stillSending.readToEnd { stillSending.send("\r\n") }, hasValues: 1)

        let malformed = try server.ask(Self.value + "PUT / HTTP/1.1\r\nContent-Length: x\r\n\r\n")
        let refused = try malformed.readToEnd { malformed.send("an unread body") }
        expect(refused, hasValues: 1, endsWith: "400 Bad Request")
    }

    @Test(arguments: Port.allCases) func aStopDeliversWhatHasBegun(_ port: Port) throws {
        let server = try Server(port)
        let (value, listing) = (try server.ask(Self.value), try server.ask(Self.listingOfHTTP10))
        let watcher = try server.ask("GET /v2/keys/w?wait=true HTTP/1.0\r\n\r\n")
        server.process.kill(SIGTERM)
        try watcher.requireReset()
        expect(try value.readToEnd(), hasValues: 1)
        expect(try listing.readToEnd(), hasValues: 2)
        try waitUntil("the end of the process") { !server.process.isRunning }
    }

    /// A gateway such as nginx would pass an orderly end on as the end of the body.
    @Test(arguments: Port.allCases) func onlyAWholeBodyEndsWithoutAReset(_ port: Port) throws {
        let server = try Server(port)
        let listing = try server.ask(Self.listingOfHTTP10)
        listing.endOutput()
        expect(try listing.readToEnd(), hasValues: 2)
        _ = try server.cluster.client(0).request("PUT", "/v2/keys/small", form: "value=1")
        let event = try server.ask("GET /v2/keys/small?wait=true&waitIndex=1 HTTP/1.0\r\n\r\n")
        expect(try event.readToEnd(), hasValues: 0)
        #expect(!listing.wasReset && !event.wasReset)

        let cut = try server.ask(Self.listingOfHTTP10)
        let watcher = try server.ask("GET /v2/keys/w?wait=true HTTP/1.0\r\n\r\n")
        server.process.kill(SIGKILL)
        try waitUntil("the end of the process") { !server.process.isRunning }
        try cut.requireReset()
        try watcher.requireReset()
    }

    @Test func aClientThatDoesNotReadDoesNotHoldAStop() throws {
        let servers = try Port.allCases.map { try Server($0) }
        let clients = try servers.map { try $0.ask(Self.listingOfHTTP10) }
        for server in servers { server.process.kill(SIGTERM) }
        try waitUntil("the end of the processes", within: .seconds(15)) {
            !servers.contains { $0.process.isRunning }
        }
        for client in clients { try client.requireReset() }
    }

    @Test func aRefusalArrivesOverTLS() throws {
        let server = try Server(.secureProxy, adding: ["--max-connections", "1"])
        let watcher = try server.ask("GET /v2/keys/w?wait=true HTTP/1.0\r\n\r\n")
        let text = try withExtendedLifetime(watcher) { try server.ask(Self.value).readToEnd() }
        #expect(text.hasPrefix("HTTP/1.1 503 ") && text.hasSuffix("}\n"), "\(text)")
    }
}
