import GRPCServer
import ProcessSupport
import Testing

@Suite struct FlowTests {
    @Test func aLargeMessageIsPulledAsTheClientTakesIt() throws {
        try TestServer.with { server, client in
            let large = try client.start("/test/Large", bytes: bytes("10000000"))
            for _ in 0..<20 { _ = try client.call("/test/Echo", bytes: []) }
            // The client's window is 1 MiB.
            #expect((1...22).contains(server.log["piece"]))
            let message = try #require(try large.receiveBytes())
            let starts = stride(from: 0, to: 10_000_000, by: TestMethods.pieceBytes)
            #expect(message.count == 10_000_000)
            #expect(starts.map { message[$0] } == Array(0..<200))
            #expect(try large.receiveBytes() == bytes("end"))
            #expect(try large.receiveBytes() == nil)
        }
    }

    @Test func aLargeMessageHoldsUpNoOtherStream() throws {
        try TestServer.with { server, _ in
            let client = try GRPCClient(port: server.port, windowBytes: 1 << 30)
            let large = try client.start("/test/Large", bytes: bytes("500000000"))
            try server.log.wait(for: 1, "piece")
            let chat = try client.open("/test/Chat")
            try chat.send(bytes: [1])
            #expect(try chat.receiveBytes() == [1])
            large.cancel()
            #expect(server.log["piece"] < 5000)
        }
    }

    @Test func aSenderWaitsForItsReader() throws {
        try TestServer.with { server, client in
            let chat = try client.open("/test/Chat")
            try chat.send(bytes: bytes("flood 5000"))
            for _ in 0..<20 { _ = try client.call("/test/Echo", bytes: []) }
            #expect((1...1024 + 128).contains(server.log["flooded"]))
            let numbers = try (0..<5000).map { _ in
                try chat.receiveBytes()?.withUnsafeBytes { $0.loadUnaligned(as: Int.self) }
            }
            #expect(numbers == (0..<5000).reversed())
        }
    }

    @Test func aPausedCallHoldsBackOnlyItsOwnClient() throws {
        try TestServer.with { server, client in
            let chat = try client.open("/test/Chat")
            let large = [UInt8](repeating: 7, count: 1_500_000)
            let framed =
                GRPCStream.frame(bytes("pause")) + GRPCStream.frame([1])
                + GRPCStream.frame(large)
            #expect(throws: GRPCClientError.timedOut) {
                try chat.send(framed: framed, isLast: true, timeout: .milliseconds(200))
            }
            #expect(try client.call("/test/Echo", bytes: large) == large)
            #expect(server.log["received"] == 1)
            _ = try client.call("/test/Release", bytes: [])
            for expected in [bytes("pause"), [1], large, nil] {
                #expect(try chat.receiveBytes() == expected)
            }
        }
    }

    @Test func theEndOfInputWaitsBehindPausedMessages() throws {
        try TestServer.with { _, client in
            let chat = try client.open("/test/Chat")
            try chat.send(
                framed: GRPCStream.frame(bytes("pause")) + GRPCStream.frame([1]), isLast: true)
            _ = try client.call("/test/Release", bytes: [])
            for expected in [bytes("pause"), [1], nil] {
                #expect(try chat.receiveBytes() == expected)
            }
        }
    }
}
