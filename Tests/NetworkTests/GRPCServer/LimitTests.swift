import GRPCServer
import ProcessSupport
import TestSupport
import Testing
import V3Model

@Suite struct LimitTests {
    @Test func aMessageAboveTheLimitIsRefusedByItsPrefix() throws {
        try TestServer.with { _, client throws in
            let stream = try client.open("/test/Echo")
            try stream.send(framed: [0, 0, 0x20, 0, 1])
            let message = "grpc: received message larger than max (2097153 vs. 2097152)"
            #expect(throws: V3Error(code: 8, message: message)) { try stream.receiveBytes() }
        }
    }

    /// libnghttp2 1.67 and 1.68 count the frames that follow each refusal.
    @Test func refusedMessagesEndNoOtherCall() throws {
        try TestServer.with { _, client throws in
            let chat = try client.open("/test/Chat")
            let large = [UInt8](repeating: 0, count: 3 << 20)
            for _ in 0..<40 { #expect(code { try client.call("/test/Echo", bytes: large) } == 8) }
            try chat.send(bytes: [1])
            #expect(try chat.receiveBytes() == [1])
        }
    }

    @Test func largeHeadersResetOnlyTheirStream() throws {
        try TestServer.with { _, client throws in
            client.metadata["token"] = String(repeating: "a", count: 40_000)
            #expect(throws: GRPCClientError.reset(11)) { try client.call("/test/Echo", bytes: []) }
            client.metadata = [:]
            #expect(try client.call("/test/Echo", bytes: [1]) == [1])
        }
    }

    @Test func theLimitOfStreamsMakesAClientWait() throws {
        try TestServer.with {
            $0.streamsMax = 1
        } body: { _, client throws in
            _ = try client.call("/test/Echo", bytes: [])
            let first = try client.open("/test/Chat")
            let second = try client.open("/test/Chat")
            #expect(throws: GRPCClientError.timedOut) {
                try second.send(framed: GRPCStream.frame([1]), timeout: .milliseconds(100))
            }
            first.closeSending()
            #expect(try second.receiveBytes() == [1])
        }
    }

    @Test func theCapOnMemoryRefusesCallsUntilOthersEnd() throws {
        try TestServer.with {
            $0.memoryBytesMax = 100 << 10
        } body: { server, client in
            var held = try (0..<60).map { _ in try client.start("/test/Hold", bytes: []) }
            #expect(throws: V3Error(code: 8, message: "etcdserver: too many requests")) {
                try held.last?.receiveBytes()
            }
            #expect(try GRPCClient(port: server.port).call("/test/Echo", bytes: [1]) == [1])
            held = []
            #expect(try client.call("/test/Echo", bytes: [1]) == [1])
            let large = [UInt8](repeating: 0, count: 200_000)
            #expect(code { try client.call("/test/Echo", bytes: large) } == 8)
            #expect(try client.call("/test/Echo", bytes: [1]) == [1])
        }
    }

    @Test(arguments: [(0, 10_000), (10_000, 0)])
    func theCapOnMemoryCountsWhatAWaitingCallKeeps(tokenBytes: Int, requestBytes: Int) throws {
        try TestServer.with {
            $0.memoryBytesMax = 100 << 10
        } body: { _, client throws in
            client.metadata["token"] = "t" + String(repeating: "t", count: tokenBytes)
            let request = [UInt8](repeating: 0, count: requestBytes)
            let held = try (0..<10).map { _ in try client.start("/test/Hold", bytes: request) }
            #expect(code { try client.call("/test/Echo", bytes: [1]) } == 8)
            withExtendedLifetime(held) {}
        }
    }

    @Test func tooManyCancellationsEndTheConnection() throws {
        try TestServer.with {
            $0.resetsMax = 5
        } body: { _, client throws in
            for _ in 0..<5 { try client.open("/test/Chat").cancel() }
            #expect(try client.call("/test/Echo", bytes: [1]) == [1])
            try client.open("/test/Chat").cancel()
            try client.wait()
            #expect(client.goAway == .init(code: 11, text: "too_many_resets"))
        }
    }

    @Test func theThirdEarlyPingEndsTheConnection() throws {
        try TestServer.with { _, client throws in
            for _ in 0..<3 {
                _ = try client.call("/test/Echo", bytes: [])
                for _ in 0..<3 { try client.ping() }
            }
            #expect(client.goAway == nil)
            try? client.ping()
            try client.wait()
            #expect(client.goAway == .init(code: 11, text: "too_many_pings"))
        }
    }

    @Test func aClientThatAnswersPingsStays() throws {
        try TestServer.with {
            ($0.keepaliveInterval, $0.keepaliveTimeout) = (.milliseconds(1), .seconds(3600))
        } body: { server, client in
            let chat = try client.open("/test/Chat")
            try client.wait { client.pingsCount >= 2 }
            #expect(server.log["ended"] == 0)
            withExtendedLifetime(chat) {}
        }
    }

    @Test func aClientThatAnswersNoPingIsClosed() throws {
        try TestServer.with {
            ($0.keepaliveInterval, $0.keepaliveTimeout) = (.milliseconds(1), .milliseconds(1))
        } body: { server, _ in
            let mute = try HTTPConnection(port: server.port)
            let emptySettings: [UInt8] = [0, 0, 0, 4, 0, 0, 0, 0, 0]
            try mute.send(GRPCService.preface + emptySettings)
            #expect(mute.endsWithin(milliseconds: 20_000 * Patience.factor))
        }
    }

    @Test func slowRequestsAndUnreadResponsesEndButAQuietStreamStays() throws {
        try TestServer.with {
            ($0.requestTimeout, $0.unreadAnswerTimeout) = (.milliseconds(1), .milliseconds(1))
        } body: { _, client throws in
            let quiet = try client.open("/test/Chat")
            let unread = try client.start("/test/Large", bytes: bytes("5000000"))
            let holding = try client.open("/test/Chat")
            try holding.send(bytes: bytes("hold"))
            // Each of these waits for one of the server's checks.
            for _ in 0..<4 {
                let slow = try client.open("/test/Echo")
                try slow.send(framed: [0, 0])
                #expect(code { try slow.receiveBytes() } == 14)
            }
            #expect(throws: GRPCClientError.reset(2)) { try unread.receiveBytes() }
            #expect(throws: GRPCClientError.reset(2)) { try holding.receiveBytes() }
            try quiet.send(bytes: [1])
            #expect(try quiet.receiveBytes() == [1])
        }
    }

    @Test func aClientThatLeavesItsSocketFullIsClosed() throws {
        try TestServer.with {
            $0.unreadAnswerTimeout = .milliseconds(1)
        } body: { server, _ in
            let client = try GRPCClient(port: server.port, windowBytes: 1 << 30)
            let chat = try client.open("/test/Chat")
            try chat.send(bytes: bytes("flood 1000000"))
            try server.log.wait(for: 1, "ended")
            #expect(server.log["flooded"] < 50_000)
            chat.cancel()
        }
    }
}
