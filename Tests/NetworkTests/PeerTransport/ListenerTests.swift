import Addresses
import Cluster
import Foundation
import NIOCore
import NIOPosix
import RaftModel
import Synchronization
import ProcessSupport
import TestSupport
import Testing

@testable import PeerTransport
@testable import Sockets

final class Counter: Sendable {
    private let value = Mutex(0)
    var count: Int { value.withLock { $0 } }
    func add() { value.withLock { $0 += 1 } }
}

private final class ActiveCounter: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let counter: Counter

    init(_ counter: Counter) { self.counter = counter }

    func channelActive(context: ChannelHandlerContext) { counter.add() }
}

@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct ListenerTests {
    private let group = MultiThreadedEventLoopGroup.singleton

    private func bind(
        _ text: String, setup: @escaping Listener.Setup = { _ in }
    ) async throws -> Listener {
        try await Listener.bind(EndpointURL(text), on: group, setup: setup).get()
    }

    @Test(arguments: ["127.0.0.1", "localhost", "[::1]", "", "0.0.0.0", "[::]"])
    func bindsAndCloses(_ host: String) async throws {
        let accepted = Counter()
        // A connection that is still being set up is closed with its listener.
        let listener = try await bind("http://\(host):0") { channel in
            try channel.pipeline.syncOperations.addHandler(ActiveCounter(accepted))
        }
        #expect(listener.url.port != 0)
        #expect(listener.url.description == "http://\(host):\(listener.url.port)")
        let target = listener.url.isUnspecifiedHost ? "127.0.0.1" : host
        let connection = try await RawConnection.open(
            EndpointURL("http://\(target):\(listener.url.port)"))
        try await eventually("it is accepted") { accepted.count == 1 }
        try await listener.close().get()
        try await listener.close().get()
        #expect(!connection.isClosed, "connections live on")
        await connection.close()
        // The port is free again at once.
        try await bind("http://\(host):\(listener.url.port)").close().get()
    }

    private static let queuedMax =
        (try? String(contentsOfFile: "/proc/sys/net/core/somaxconn", encoding: .utf8))
        .flatMap { Int($0.prefix(while: \.isNumber)) } ?? 0

    @Test(.enabled(if: queuedMax >= 1100, "net.core.somaxconn is small"))
    func queuesABurstOfConnections() async throws {
        let listener = try await Listener.bind(
            EndpointURL("http://127.0.0.1:0"), on: group, isAccepting: false
        ) { _ in }.get()
        // A closed connection stays in the queue.
        for _ in 0..<1100 { try await RawConnection.open(listener.url).close() }
        try await listener.close().get()
    }

    /// SwiftNIO closes the server channel in the same way after an error of `accept`.
    @Test(arguments: ["127.0.0.1", "0.0.0.0"])
    func replacesALostSocket(_ host: String) async throws {
        let accepted = Counter()
        // Another test could take an ephemeral port while it is closed.
        let port = try FreePorts.take(1)[0]
        let listener = try await Listener.bind(
            EndpointURL("http://\(host):\(port)"), on: group, isAccepting: false
        ) { channel in
            channel.parent?.close().whenSuccess { accepted.add() }
        }.get()
        try await listener.startAccepting().get()
        let url = try EndpointURL("http://127.0.0.1:\(listener.url.port)")
        try await eventually("three sockets have accepted") {
            await (try? RawConnection.open(url))?.close()
            return accepted.count >= 3
        }
        try? await listener.close().get()
    }

    private func error(of text: String) async throws -> ListenerError? {
        do {
            let listener = try await bind(text)
            try await listener.close().get()
            return nil
        } catch {
            return error as? ListenerError
        }
    }

    @Test func saysThatAPortIsInUse() async throws {
        let first = try await bind("http://127.0.0.1:0")
        let address = "127.0.0.1:\(first.url.port)"
        let error = try await error(of: "http://\(address)")
        #expect(error?.description == "listen tcp \(address): bind: address already in use")
        #expect(error?.advice.contains("another port") == true)
        try await first.close().get()
    }

    /// As in etcd: every address, IPv6 and IPv4.
    @Test(arguments: ["", "0.0.0.0", "[::]"])
    func listensEverywhere(_ host: String) async throws {
        let accepted = Counter()
        let listener = try await bind("http://\(host):0") { channel in
            try channel.pipeline.syncOperations.addHandler(ActiveCounter(accepted))
        }
        for target in ["127.0.0.1", "[::1]"] {
            let url = try EndpointURL("http://\(target):\(listener.url.port)")
            await (try await RawConnection.open(url)).close()
        }
        try await eventually("both are accepted") { accepted.count == 2 }
        let error = try await error(of: "http://\(host):\(listener.url.port)")
        #expect(
            error?.description
                == "listen tcp \(host):\(listener.url.port): bind: address already in use")
        try await listener.close().get()
    }

    @Test func aURLWithoutAHostMeansThisMachine() async throws {
        let accepted = Counter()
        let listener = try await bind("http://127.0.0.1:0") { _ in accepted.add() }
        let dialer = Dialer(
            eventLoop: group.next(), security: TransportSecurity(), silenceMax: .seconds(60))
        let url = try EndpointURL("http://:\(listener.url.port)")
        let connection = try await dialer.connect(to: url, timeout: .seconds(60)).get()
        try await eventually("it is accepted") { accepted.count == 1 }
        try await connection.close().get()
        try await listener.close().get()
    }

    /// Does not listen on the name's other addresses, as clients may reach the other program.
    @Test func failsIfTheFirstAddressOfANameIsInUse() async throws {
        let first = try await bind("http://127.0.0.1:0")
        let error = try await error(of: "http://localhost:\(first.url.port)")
        #expect(error?.description.hasSuffix("bind: address already in use") == true)
        try await first.close().get()
    }

    /// A watch may wait for days, and firewalls drop idle connections.
    @Test func acceptedConnectionsHaveKeepAlives() async throws {
        let kept = Counter()
        let listener = try await bind("http://127.0.0.1:0") { channel in
            let options = try #require(channel.syncOptions)
            let isKept = try options.getOption(.socketOption(.so_keepalive)) != 0
            let idle = try options.getOption(.tcpOption(.keepIdle))
            let interval = try options.getOption(.tcpOption(.keepInterval))
            if isKept, idle == 30, interval == 30 { kept.add() }
        }
        let connection = try await RawConnection.open(listener.url)
        try await eventually("the options are set") { kept.count == 1 }
        await connection.close()
        try await listener.close().get()
    }

    @Test func explainsOtherListenErrors() async throws {
        #expect(
            try await error(of: "http://203.0.113.7:2380")?.description
                == "listen tcp 203.0.113.7:2380: bind: cannot assign requested address")
        #expect(
            try await error(of: "http://no-such-host.invalid:2380")?.description
                .hasPrefix("listen tcp: lookup no-such-host.invalid: ") == true)
        #expect(
            try await error(of: "https://127.0.0.1:0")?.description
                == "listen tcp 127.0.0.1:0: https without a certificate")
        for code: ListenerError.Code in [
            .noSuchHost, .lookup("failed"), .noTLS, .bind(errno: 13), .bind(errno: 98),
            .bind(errno: 99), .other("x"),
        ] {
            let url = try EndpointURL("http://h:1")
            #expect(ListenerError(code, url: url).advice.hasSuffix("."))
        }
    }

    /// TLS handlers come first, and only for https URLs.
    @Test func securesConnections() async throws {
        struct Refused: Error {}
        let listener = try await Listener.bind(
            EndpointURL("https://127.0.0.1:0"), on: group, secure: { _ in throw Refused() }
        ) { _ in
        }.get()
        let connection = try await RawConnection.open(
            EndpointURL("http://127.0.0.1:\(listener.url.port)"))
        try await eventually("the refused connection ends") { connection.isClosed }
        try await listener.close().get()
    }
}

@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct PeerClientTests {
    private let client = PeerClient(eventLoop: MultiThreadedEventLoopGroup.singleton.next())
    private let dead = EndpointURL(scheme: .http, host: "127.0.0.1", port: 1)

    @Test func asksForVersions() async throws {
        try await withNodes(2) { nodes in
            nodes[1].recorder.change { $0.clusterVersion = SemanticVersion(2, 3) }
            let old = try await RawServer.start { _ in
                [Array("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n".utf8)]
            }
            let peers = [
                nodes[0].peer, Peer(id: nodes[1].id, urls: [dead, nodes[1].url]),
                Peer(id: MemberID(3), urls: [dead]), Peer(id: MemberID(4), urls: [old.url]),
            ]
            let versions = try await client.fetchVersions(of: peers, timeout: .seconds(30)).get()
            let expected: [MemberID: MemberVersions?] = [
                nodes[0].id: MemberVersions(server: .served, cluster: nil),
                nodes[1].id: MemberVersions(server: .served, cluster: SemanticVersion(2, 3)),
                MemberID(3): MemberVersions?.none, MemberID(4): .endpointMissing,
            ]
            #expect(versions == expected)
            try await old.stop()
        }
    }

    @Test func asksForMembers() async throws {
        try await withNodes(1) { nodes in
            let members = [
                Member(id: MemberID(1), peerURLs: ["http://a:1"], name: "a"),
                Member(id: MemberID(.max), peerURLs: ["http://b:1"]),
            ]
            nodes[0].recorder.change { $0.members = members }
            let found = try await client.fetchMembers(
                from: [dead, nodes[0].url], timeout: .seconds(100)
            )
            .get()
            #expect(found.cluster == TestMember.cluster && found.members == members)
        }
        await #expect(throws: HTTPCallError.self) {
            try await client.fetchMembers(from: [dead]).get()
        }
        do {
            _ = try await client.fetchMembers(from: [dead]).get()
        } catch {
            #expect(
                "\(error)".hasPrefix(
                    "could not retrieve cluster information from the given urls"))
        }
    }

    @Test func readsWhatARealMemberAnswers() async throws {
        let members = try PeerFixture.bytes("get-members.resp.http")
        let version = try PeerFixture.bytes("get-version.resp.http")
        let server = try await RawServer.start { head in
            head.contains("/members") ? [members] : [version]
        }
        let found = try await client.fetchMembers(from: [server.url], timeout: .seconds(100)).get()
        #expect(found.cluster == PeerFixture.cluster)
        #expect(
            found.members.map(\.id)
                == [PeerFixture.m1, PeerFixture.m2, PeerFixture.m4, PeerFixture.m3])
        let peer = Peer(id: PeerFixture.m1, urls: [server.url])
        let versions = try await client.fetchVersions(of: [peer], timeout: .seconds(100)).get()
        #expect(
            versions == [
                PeerFixture.m1: MemberVersions(
                    server: SemanticVersion(2, 3, 8), cluster: SemanticVersion(2, 3))
            ])
        try await server.stop()
    }

    @Test func ignoresBlanksAfterTheClusterID() async throws {
        let answer = "HTTP/1.1 200 OK\r\nX-Etcd-Cluster-ID: c1 \t\r\nContent-Length: 0\r\n\r\n"
        let server = try await RawServer.start { _ in [Array(answer.utf8)] }
        let found = try await client.get("/members", from: server.url, timeout: .seconds(100)).get()
        #expect(found.clusterID == TestMember.cluster)
        try await server.stop()
    }

    /// The connection may be closed before the handler is added.
    @Test func aConnectionClosedAtOnceIsAFailure() async throws {
        let url = try EndpointURL("http://127.0.0.1:0")
        let listener = try await Listener.bind(url, on: MultiThreadedEventLoopGroup.singleton) {
            $0.close(promise: nil)
        }.get()
        for _ in 0..<200 {
            await #expect(throws: HTTPCallError.self) {
                try await client.get("/version", from: listener.url, timeout: .seconds(60)).get()
            }
        }
        try await listener.close().get()
    }

    @Test func limitsTheTimeAndSizeOfAResponse() async throws {
        let silent = try await RawServer.start { _ in [] }
        await #expect(throws: HTTPCallError.self) {
            try await client.get("/version", from: silent.url, timeout: .milliseconds(100)).get()
        }
        let endless = try await RawServer.start { _ in
            [
                Array("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n10000\r\n".utf8),
                Array(repeating: 0, count: 0x10000),
            ]
        }
        let small = PeerClient(
            eventLoop: MultiThreadedEventLoopGroup.singleton.next(), answerBytesMax: 1000)
        do {
            _ = try await small.get("/", from: endless.url, timeout: .seconds(100)).get()
            Issue.record("an answer without end was taken")
        } catch {
            #expect("\(error)".contains("longer than 1000 bytes"))
        }
        try await silent.stop()
        try await endless.stop()
    }
}
