import Addresses
import Foundation
import NIOCore
import NIOPosix
import RaftModel
import Sockets
import Synchronization
import ProcessSupport
import TestSupport
import Testing

@testable import PeerTransport

/// A member that does not answer costs little time, as the next one is asked meanwhile. The time
/// limits are so long that waiting for one of them would fail the test.
@Suite(.timeLimit(.minutes(2 * Patience.factor))) struct FirstAnswerTests {
    private static let timeout = TimeAmount.minutes(4)
    private let client = PeerClient(eventLoop: MultiThreadedEventLoopGroup.singleton.next())

    private func server(_ hits: Counter = Counter()) async throws -> RawServer {
        let members = try PeerFixture.bytes("get-members.resp.http")
        return try await RawServer.start { _ in
            hits.add()
            return [members]
        }
    }

    @Test(arguments: [1, 2, 7])
    func silentMembersDoNotDelayTheOthers(_ silentCount: Int) async throws {
        var silent: [SilentServer] = []
        for _ in 0..<silentCount { silent.append(try await SilentServer.start()) }
        let urls = try await silent.map(\.url) + [server().url]
        let found = try await client.fetchMembers(from: urls, timeout: Self.timeout).get()
        #expect(found.cluster == PeerFixture.cluster)
        // The servers may see the connections later than the kernel.
        try await eventually("all silent ones have been asked") {
            silent.allSatisfy { $0.count == 1 }
        }
        for server in silent { try await server.stop() }
    }

    /// The kernel does not even accept the connections.
    @Test func aFullBacklogDoesNotDelayTheOthers() async throws {
        let full = try FullBacklog()
        let urls = try await [full.url, server().url]
        let found = try await client.fetchMembers(from: urls, timeout: Self.timeout).get()
        #expect(found.cluster == PeerFixture.cluster)
        withExtendedLifetime(full) {}
    }

    @Test func aCallsDialCanOutliveItsPeer() async throws {
        let (full, peer) = (try FullBacklog(), MemberID(2))
        try await withNodes(1, change: { $0.timing.dialTimeout = .milliseconds(50) }) { nodes in
            let hits = Counter()
            try await nodes[0].run { transport in
                transport.update(peers: [Peer(id: peer, urls: [full.url])])
                transport.send(EtcdCall(.hashKV), to: peer) { _ in }
                transport.update(peers: [])
                // This dial ends after the first.
                transport.update(peers: [Peer(id: peer, urls: [full.url])])
                transport.send(EtcdCall(.hashKV), to: peer) { _ in hits.add() }
            }
            try await eventually("the second call's end") { hits.count == 1 }
        }
    }

    @Test func limitsConcurrentRequests() async throws {
        let hits = Counter()
        var silent: [SilentServer] = []
        for _ in 0..<8 { silent.append(try await SilentServer.start()) }
        let urls = try await silent.map(\.url) + [server(hits).url]
        let answer = client.fetchMembers(from: urls, timeout: Self.timeout)
        try await eventually("all silent ones are asked") {
            silent.allSatisfy { $0.count == 1 }
        }
        #expect(hits.count == 0)
        // One of them fails, which makes room for another.
        try await silent[3].cut()
        #expect(try await answer.get().cluster == PeerFixture.cluster)
        #expect(hits.count == 1)
        for server in silent { try await server.stop() }
    }

    @Test func triesTheNextURLImmediatelyAfterAFailure() async throws {
        let dead = EndpointURL(scheme: .http, host: "127.0.0.1", port: 1)
        let urls = try await [EndpointURL](repeating: dead, count: 200) + [server().url]
        let found = try await client.fetchMembers(from: urls, timeout: Self.timeout).get()
        #expect(found.cluster == PeerFixture.cluster)
        await #expect(throws: HTTPCallError.self) {
            try await client.fetchMembers(from: [dead, dead], timeout: Self.timeout).get()
        }
        await #expect(throws: HTTPCallError.self) {
            try await client.fetchMembers(from: [], timeout: Self.timeout).get()
        }
    }

    /// An answer without a member list counts as a failure.
    @Test func skipsInvalidResponses() async throws {
        let other = try await RawServer.start { _ in
            [Array("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}".utf8)]
        }
        let urls = try await [other.url, server().url]
        let found = try await client.fetchMembers(from: urls, timeout: Self.timeout).get()
        #expect(found.cluster == PeerFixture.cluster)
    }
}

/// A server that accepts connections and never answers.
private final class SilentServer: Sendable {
    let url: EndpointURL
    private let channel: any Channel
    private let accepted: Accepted

    private final class Accepted: Sendable {
        let channels = Mutex<[any Channel]>([])
    }

    private init(_ channel: any Channel, _ accepted: Accepted) {
        (self.channel, self.accepted) = (channel, accepted)
        url = EndpointURL(
            scheme: .http, host: "127.0.0.1", port: UInt16(channel.localAddress?.port ?? 0))
    }

    static func start() async throws -> SilentServer {
        let accepted = Accepted()
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                accepted.channels.withLock { $0.append(channel) }
                return channel.eventLoop.makeSucceededVoidFuture()
            }
            .bind(host: "127.0.0.1", port: 0).get()
        return SilentServer(channel, accepted)
    }

    /// The number of connections so far.
    var count: Int { accepted.channels.withLock { $0.count } }

    /// Closes all connections.
    func cut() async throws {
        for channel in accepted.channels.withLock({ $0 }) { try? await channel.close() }
    }

    func stop() async throws {
        try await cut()
        try await channel.close()
    }
}

/// A port whose queue of connections is full. The kernel drops new ones.
private final class FullBacklog: Sendable {
    let url: EndpointURL
    private let sockets: [Int32]

    init() throws {
        let listening = try Socket.listening(at: Socket.loopback(0), backlog: 0)
        let port = Socket.port(of: listening)
        var sockets = [listening]
        var isFull = false
        for _ in 0..<64 where !isFull {
            let connecting = try Socket.connecting(to: Socket.loopback(port))
            sockets.append(connecting)
            // On loopback an accepted connection is open at once.
            isFull = !Socket.wait(connecting, for: POLLOUT, within: .milliseconds(100))
        }
        url = EndpointURL(scheme: .http, host: "127.0.0.1", port: UInt16(port))
        self.sockets = sockets
        try #require(isFull)
    }

    deinit { for socket in sockets { close(socket) } }
}
