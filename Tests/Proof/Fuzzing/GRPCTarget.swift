import GRPCServer
import NIOCore

extension FuzzTarget {
    /// A client's side of an HTTP/2 connection, after the preface and an empty SETTINGS frame.
    static let grpc = {
        let tokens = [
            "/t/Echo", "/t/Hold", "/t/Large", "/t/Chat", "/grpc.health.v1.Health/Watch",
            "application/grpc", "grpc-timeout", "grpc-encoding", "gzip", "token", "1n", "99999999H",
        ]
        var target = FuzzTarget("grpc", "a gRPC client's connection", tokens: tokens) { input in
            let whole = try GRPCTrial().run { $0(input) }
            _ = try GRPCTrial().run { receive in
                var splitter = InputSplitter(of: input)
                splitter.forEach(of: input) { receive($0) }
            }
            return whole
        }
        target.prefixesMax = 128
        target.memoryBytesBeside = 8 << 20
        return target
    }()
}

/// One connection with a method of each kind.
private final class GRPCTrial {
    private var calls: [any Call] = []
    private var handlers: [Handler] = []
    private var messagesCount = 0

    /// Returns whether a message reached a method.
    func run(_ feed: ((UnsafeRawBufferPointer) -> Void) -> Void) throws(FuzzFinding) -> Bool {
        var settings = GRPCSettings()
        (settings.messageBytesMax, settings.memoryBytesMax) = (4096, 256 << 10)
        let session = GRPCSession(MethodTable(methods), settings)
        var (output, now) = (ByteBuffer(), Int64(0))
        func receive(_ bytes: UnsafeRawBufferPointer) {
            now += 1_000_000
            session.receive(bytes, now: now)
            for call in calls { call.isReadingPaused = false }
            session.resumeCalls()
            session.expireDeadlines(now: now)
            _ = session.produce(into: &output, bytesMax: 1 << 20)
        }
        (GRPCService.preface + [0, 0, 0, 4, 0, 0, 0, 0, 0]).withUnsafeBytes(receive)
        feed(receive)
        session.checkTimeouts(now: now + 1_000_000_000_000)
        session.stop()
        _ = session.produce(into: &output, bytesMax: 1 << 20)
        session.close()
        try require(!calls.contains { $0.isOpen }, "a call outlives its connection")
        try require(handlers.allSatisfy { $0.endsCount == 1 }, "a handler did not end once")
        try require(handlers.allSatisfy { !$0.wasCalledLate }, "a handler was called after its end")
        try require(Self.isWholeFrames(output), "the output ends within a frame")
        return messagesCount + handlers.count > 0
    }

    private var methods: [String: Method] {
        [
            "/t/Echo": unary { call, request in
                call.send(size: request.count) { $0.copyMemory(from: request) }
                call.finish(.ok)
            },
            "/t/Hold": unary { call, _ in call.mayCommit = true },
            "/t/Large": unary { call, _ in
                var left = 5
                call.send(
                    size: 100_000,
                    pieces: { buffer, _ in
                        buffer.writeRepeatingByte(1, count: 20_000)
                        left -= 1
                        return left > 0
                    })
                call.finish(.ok)
            },
            "/t/Chat": .streaming { [self] call in
                let handler = Handler(call)
                calls.append(call)
                handlers.append(handler)
                return handler
            },
        ]
    }

    private func unary(_ body: @escaping (any Call, UnsafeRawBufferPointer) -> Void) -> Method {
        .unary { [self] call, request in
            calls.append(call)
            messagesCount += 1
            body(call, request)
        }
    }

    private static func isWholeFrames(_ output: ByteBuffer) -> Bool {
        var rest = output
        while let lengthAndType = rest.readInteger(as: UInt32.self) {
            guard rest.readSlice(length: 5 + Int(lengthAndType >> 8)) != nil else { return false }
        }
        return rest.readableBytes == 0
    }

    /// Echoes each message, and pauses after one of odd size.
    private final class Handler: CallHandler {
        private let call: any Call
        private(set) var endsCount = 0
        private(set) var wasCalledLate = false

        init(_ call: any Call) { self.call = call }

        func receive(_ message: UnsafeRawBufferPointer) {
            checkIsOpen()
            call.send(size: message.count) { $0.copyMemory(from: message) }
            call.isReadingPaused = message.count % 2 == 1
        }

        func requestsEnded() {
            checkIsOpen()
            call.finish(.ok)
        }

        func becameWritable() { checkIsOpen() }
        func stop() { checkIsOpen() }
        func ended() { endsCount += 1 }

        private func checkIsOpen() { if endsCount > 0 { wasCalledLate = true } }
    }
}
