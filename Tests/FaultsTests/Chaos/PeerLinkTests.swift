import Faults
import Foundation
import Platform
import ProcessSupport
import StorageIO
import TestSupport
import Testing

/// The proxy applies its rules.
@Suite struct PeerLinkTests {
    private let proxy: PeerProxy
    private let target: EchoServer
    private let port: Int

    init() throws {
        proxy = try PeerProxy()
        target = try EchoServer()
        port = try proxy.listen(for: 2, at: target.port)
        proxy.know("aa", as: 1)
    }

    private func dial(as id: String = "aa") throws -> HTTPConnection {
        let client = try HTTPConnection(port: port)
        try client.send(
            Array("POST /raft HTTP/1.1\r\nHost: h\r\nX-Server-From: \(id)\r\n\r\n".utf8))
        return client
    }

    @Test func whatIsOpenPasses() throws {
        defer { proxy.stop() }
        #expect(try dial().response().status == 200)
        #expect(try dial(as: "stranger").response().status == 200)
    }

    @Test(arguments: [Link(from: 1, to: 2), Link(from: 2, to: 1)])
    func whatIsHeldComesWhenTheLinkIsOpened(_ link: Link) throws {
        defer { proxy.stop() }
        proxy.set([link: LinkRule(.held)])
        let client = try dial()
        client.timeout = .milliseconds(200)
        #expect(throws: HTTPConnectionError.self) { try client.response() }
        // The request passes if only the answers are held.
        if link.from == 2 {
            try waitUntil("the request arrives") { target.received.count == 1 }
        } else {
            #expect(target.received.count == 0)
        }
        client.timeout = .milliseconds(20_000)
        proxy.set([:])
        #expect(try client.response().status == 200)
    }

    @Test func whatIsClosedEnds() throws {
        defer { proxy.stop() }
        proxy.set([Link(from: 1, to: 2): LinkRule(.closed)])
        let client = try dial()
        #expect(throws: HTTPConnectionError.self) { try client.response() }
        #expect(target.received.count == 0)
        // Rules of other links have no effect.
        proxy.set([Link(from: 3, to: 2): LinkRule(.closed)])
        #expect(try dial().response().status == 200)
    }

    /// A member's id may become known after its first connections.
    @Test func whoIsKnownLaterIsMeantToo() throws {
        defer { proxy.stop() }
        target.isSilent = true
        let client = try dial(as: "bb")
        try waitUntil("the request arrives") { target.received.count == 1 }
        proxy.set([Link(from: 2, to: 3): LinkRule(.closed)])
        proxy.know("bb", as: 3)
        #expect(throws: HTTPConnectionError.self) { try client.response() }
    }

    /// Faults of a snapshot take effect at their byte, and those after it pass.
    @Test func snapshotsAreCutAndDamaged() throws {
        defer { proxy.stop() }
        proxy.disturbTransfers([.cut(after: 57), .flip(at: 5)])
        for _ in 0..<3 {
            let client = try HTTPConnection(port: port)
            try client.send(
                Array("POST /raft/snapshot/kvd HTTP/1.1\r\nX-Server-From: aa\r\n\r\nfile".utf8))
            _ = try? client.response()
        }
        #expect(proxy.transferredBytes == [57, 59, 59])
        #expect(target.received.map(\.count) == [57, 59, 59])
        #expect(target.received[1][5] == UInt8(ascii: "/") ^ 16)
    }

    @Test func whatIsSlowArrives() throws {
        defer { proxy.stop() }
        proxy.set([
            Link(from: 1, to: 2): LinkRule(delay: 50 * Chaos.millisecond),
            Link(from: 2, to: 1): LinkRule(bytesPerSecond: 1000),
        ])
        let started = MachineClock.monotonicNanoseconds
        #expect(try dial().response().status == 200)
        #expect(MachineClock.monotonicNanoseconds - started >= 50 * Chaos.millisecond)
    }
}

/// Answers each request with a short 200, if at all.
private final class EchoServer: @unchecked Sendable {
    let port: Int
    private let socket: Int32
    private let lock = NSLock()
    private var requests: [[UInt8]] = []
    private var silent = false

    /// Whether requests stay without an answer.
    var isSilent: Bool {
        get { lock.withLock { silent } }
        set { lock.withLock { silent = newValue } }
    }
    var received: [[UInt8]] { lock.withLock { requests } }

    init() throws {
        socket = try Socket.listen()
        port = Socket.port(of: socket)
        Thread.detachNewThread { [self, socket] in
            while case let peer = accept(socket, nil, nil), peer >= 0 { serve(peer) }
        }
    }

    deinit { close(socket) }

    private func serve(_ peer: Int32) {
        var buffer = [UInt8](repeating: 0, count: 4096)
        let count = recv(peer, &buffer, buffer.count, 0)
        if count > 0 {
            lock.withLock { requests.append(Array(buffer[..<count])) }
            while isSilent, recv(peer, &buffer, buffer.count, 0) > 0 {}
            let answer = Array("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok".utf8)
            send(peer, answer, answer.count, Int32(MSG_NOSIGNAL))
        }
        close(peer)
    }
}
