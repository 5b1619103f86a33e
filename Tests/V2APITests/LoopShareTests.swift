import NIOCore
import NIOEmbedded
import Testing

@testable import ClientPort
@testable import V2API

/// Tests how much one connection's requests delay the others. The tests advance the loop manually.
/// The answers produced between two turns measure how long another client would wait.
@Suite struct LoopShareTests {
    /// A member on an event loop that only the test advances.
    private final class Member {
        let loop = EmbeddedEventLoop()
        private let node: SingleNodeLoop

        init() throws {
            node = SingleNodeLoop(loop, port: 1, ClientServerConfiguration())
            node.tick()
            // Advance until the member is the leader.
            for _ in 0..<100 { loop.advanceTime(by: .milliseconds(20)) }
        }

        /// Runs one more turn if work is pending.
        func turn() { loop.advanceTime(by: YieldedTasks.pause) }

        /// - Parameter sendTime: the virtual time that each send to this client takes.
        func client(sendTime: TimeAmount = .zero) throws -> Client {
            try Client(node.port, loop, sendTime)
        }
    }

    private final class Client {
        private let channel: EmbeddedChannel

        init(_ port: ClientPort, _ loop: EmbeddedEventLoop, _ sendTime: TimeAmount) throws {
            channel = EmbeddedChannel(handler: SlowSocket(loop, sendTime), loop: loop)
            try port.connectionSetup()(channel, false)
            try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        }

        func send(_ text: String) throws { try channel.writeInbound(ByteBuffer(string: text)) }

        func get(_ key: String, count: Int = 1) throws {
            try send(
                String(repeating: "GET /v2/keys/\(key) HTTP/1.1\r\nHost: h\r\n\r\n", count: count))
        }

        func put(_ key: String, valueBytes: Int) throws {
            try send(
                "PUT /v2/keys/\(key) HTTP/1.1\r\nHost: h\r\n"
                    + "Content-Type: application/x-www-form-urlencoded\r\n"
                    + "Content-Length: \(valueBytes + 6)\r\n\r\nvalue="
                    + String(repeating: "v", count: valueBytes))
        }

        /// Answers since the last call.
        func answersCount() throws -> Int { try count("HTTP/1.1 200 OK") }

        /// Bytes sent since the last call.
        func bytesCount() throws -> Int {
            var count = 0
            while let bytes = try channel.readOutbound(as: ByteBuffer.self) {
                count += bytes.readableBytes
            }
            return count
        }

        func eventsCount() throws -> Int { try count("\"action\":\"set\"") }

        private func count(_ mark: String) throws -> Int {
            var text = ""
            while let bytes = try channel.readOutbound(as: ByteBuffer.self) {
                text += String(buffer: bytes)
            }
            return text.split(separator: mark, omittingEmptySubsequences: false).count - 1
        }
    }

    private final class SlowSocket: ChannelOutboundHandler {
        typealias OutboundIn = ByteBuffer
        private let loop: EmbeddedEventLoop
        private let sendTime: TimeAmount

        init(_ loop: EmbeddedEventLoop, _ sendTime: TimeAmount) {
            (self.loop, self.sendTime) = (loop, sendTime)
        }

        func flush(context: ChannelHandlerContext) {
            context.flush()
            if sendTime > .zero { loop.advanceTime(by: sendTime) }
        }
    }

    private let portionBytes = DeferredConnections.portionBytes

    private func withMember(valueBytes: Int, _ body: (Member) throws -> Void) throws {
        let member = try Member()
        let writer = try member.client()
        try writer.put("large", valueBytes: valueBytes)
        try writer.put("small", valueBytes: 1)
        member.loop.run()
        let reader = try member.client()
        try reader.get("large")
        try #require(try reader.answersCount() == 1)
        try body(member)
    }

    @Test func aPipelineIsAnsweredAShareATurn() throws {
        try withMember(valueBytes: 64 << 10) { member in
            let heavy = try member.client()
            let light = try member.client()
            try heavy.get("large", count: 100)
            #expect(try heavy.answersCount() == 1)
            var answered = 1
            while answered < 100 {
                // A new client does not wait for the rest.
                try light.get("small")
                #expect(try light.answersCount() == 1)
                member.turn()
                let more = try heavy.answersCount()
                #expect((1...portionBytes / FairnessQuota.bytesMax).contains(more))
                guard more > 0 else { break }
                answered += more
            }
            #expect(answered == 100)
        }
    }

    @Test func aLargeAnswerIsSentASliceATurn() throws {
        let size = 4 * portionBytes
        try withMember(valueBytes: size) { member in
            let heavy = try member.client()
            let light = try member.client()
            try heavy.get("large", count: 2)
            var (sent, turns) = (try heavy.bytesCount(), 0)
            #expect(sent < size / 2)
            while sent < 2 * size, turns < 100 {
                try light.get("small")
                #expect(try light.answersCount() == 1)
                member.turn()
                let more = try heavy.bytesCount()
                #expect(more < size / 2)
                (sent, turns) = (sent + more, turns + 1)
            }
            #expect(sent > 2 * size)
            // With `Connection: close`, the whole answer is sent before the connection closes.
            try heavy.send(
                "GET /v2/keys/large HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
            sent = 0
            for _ in 0..<100 where sent < size {
                member.turn()
                sent += try heavy.bytesCount()
            }
            #expect(sent > size)
        }
    }

    /// Small answers are also spread over turns, because many of them are expensive.
    @Test func soAreManySmallRequests() throws {
        try withMember(valueBytes: 1) { member in
            let heavy = try member.client()
            try heavy.get("small", count: 1000)
            var answered = try heavy.answersCount()
            #expect((1...200).contains(answered))
            var turns = 0
            while answered < 1000, turns < 1000 {
                member.turn()
                answered += try heavy.answersCount()
                turns += 1
            }
            #expect(answered == 1000)
        }
    }

    /// Sending takes time, which must not make the next batch of notifications due immediately.
    @Test func manyWatchersAreToldAPortionATurn() throws {
        try withMember(valueBytes: 1) { member in
            let watchers = try (0..<100).map { _ in
                let watcher = try member.client(sendTime: .microseconds(60))
                try watcher.send(
                    "GET /v2/keys/small?wait=true HTTP/1.1\r\nHost: h\r\n\r\n")
                _ = try watcher.answersCount()
                return watcher
            }
            let writer = try member.client()
            let light = try member.client()
            try writer.put("small", valueBytes: 1)
            member.loop.run()
            var portions: [Int] = []
            for _ in 0..<1000 where portions.reduce(0, +) < 100 {
                let more = try watchers.map { try $0.eventsCount() }.reduce(0, +)
                if more > 0 {
                    portions.append(more)
                    try light.get("small")
                    #expect(try light.answersCount() == 1)
                }
                member.turn()
            }
            // The clock is read after 8 sends, and 16 take more than a portion's 500 µs.
            #expect(portions == [16, 16, 16, 16, 16, 16, 4])
        }
    }

    /// Many concurrent clients each send one request at a time.
    @Test func manyWhoAskForMuchTakeTurns() throws {
        try withMember(valueBytes: 256 << 10) { member in
            let crowd = try (0..<20).map { _ in try member.client() }
            let portion = portionBytes / (256 << 10)
            func answersCount() throws -> Int {
                try crowd.map { try $0.answersCount() }.reduce(0, +)
            }
            // The server does not know yet that these clients are expensive.
            for client in crowd { try client.get("large") }
            #expect(try answersCount() == crowd.count)
            member.turn()

            for client in crowd { try client.get("large") }
            #expect(try answersCount() == 0)
            member.loop.run()
            #expect(try answersCount() == portion)
            var answered = portion
            while answered < crowd.count {
                member.turn()
                let more = try answersCount()
                #expect(more == min(portion, crowd.count - answered))
                guard more > 0 else { break }
                answered += more
            }
            // A client with small requests then has a share like all others.
            for client in crowd { try client.get("small") }
            answered = 0
            for _ in 0..<100 where answered < crowd.count {
                member.turn()
                answered += try answersCount()
            }
            #expect(answered == crowd.count)
            for client in crowd { try client.get("small") }
            #expect(try answersCount() == crowd.count)
        }
    }
}
