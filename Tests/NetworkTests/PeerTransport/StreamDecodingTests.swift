import NIOCore
import Platform
import ProtoWire
import RaftModel
import Testing

@testable import PeerTransport

/// Invalid streams, and what no captured one has.
@Suite struct StreamDecodingTests {
    private static let local = MemberID(1)
    private static let peer = MemberID(2)

    private func appendReader(_ bytesMax: Int = 4096) -> FrameReader<AppendStreamDecoder> {
        FrameReader(
            AppendStreamDecoder(local: Self.local, peer: Self.peer, frameBytesMax: bytesMax))
    }

    private func messageReader(_ bytesMax: Int = 4096) -> FrameReader<MessageStreamDecoder> {
        FrameReader(MessageStreamDecoder(messageBytesMax: bytesMax))
    }

    private func bigEndian(_ value: UInt64) -> [UInt8] {
        withUnsafeBytes(of: value.bigEndian) { Array($0) }
    }

    @Test func anAppendThatContinuesKeepsItsFingerprint() throws {
        let first = Message(.append, to: Self.local, from: Self.peer, term: 2, logTerm: 2, index: 5)
        var probe = first
        probe.fingerprint = 77
        var (encoder, bytes, messages) = (AppendStreamEncoder(), ByteBuffer(), [Message]())
        for message in [first, probe] { encoder.encode(message, into: &bytes) }
        var reader = appendReader()
        try reader.read(&bytes, into: &messages)
        #expect(messages == [first, probe])
    }

    @Test func refusesUnknownFrames() throws {
        var reader = appendReader()
        var messages: [Message] = []
        var bytes = ByteBuffer(bytes: [0, 0, 3])
        var expected = StreamError(.unknownFrame(3))
        expected.offset = 2
        #expect(throws: expected) { try reader.read(&bytes, into: &messages) }
    }

    @Test func refusesLongMessages() throws {
        var messages: [Message] = []
        var reader = messageReader(100)
        var bytes = ByteBuffer(bytes: bigEndian(101))
        #expect(throws: StreamError(.tooLong(bytes: 101, limit: 100))) {
            try reader.read(&bytes, into: &messages)
        }
        var appends = appendReader(100)
        bytes = ByteBuffer(bytes: [2] + bigEndian(.max))
        var expected = StreamError(.tooLong(bytes: .max, limit: 100))
        expected.offset = 1
        #expect(throws: expected) { try appends.read(&bytes, into: &messages) }
    }

    /// A frame of 2^64 empty entries must not fill the memory.
    @Test func boundsEmptyEntries() throws {
        var reader = appendReader(1000)
        var messages: [Message] = []
        var bytes = ByteBuffer(bytes: [1] + bigEndian(.max))
        for _ in 0..<1000 { bytes.writeBytes(bigEndian(0)) }
        #expect(throws: StreamError.self) { try reader.read(&bytes, into: &messages) }
        #expect(messages.isEmpty)
    }

    @Test func boundsEntriesTogether() throws {
        let entry = Entry(term: 1, index: 1, data: Array(repeating: 7, count: 400)).encoded()
        var reader = appendReader(1000)
        var messages: [Message] = []
        var bytes = ByteBuffer(bytes: [1] + bigEndian(3))
        for _ in 0..<3 { bytes.writeBytes(bigEndian(UInt64(entry.count)) + entry) }
        #expect(throws: StreamError.self) { try reader.read(&bytes, into: &messages) }
    }

    @Test func namesTheFaultyByte() throws {
        var reader = messageReader()
        var messages: [Message] = []
        let good = Message(.vote, to: Self.local, from: Self.peer, term: 1).encoded()
        var bytes = ByteBuffer(bytes: bigEndian(UInt64(good.count)) + good)
        bytes.writeBytes(bigEndian(1) + [0xff])
        do {
            try reader.read(&bytes, into: &messages)
            Issue.record("a varint without an end was taken")
        } catch {
            #expect(error.offset == UInt64(8 + good.count + 8))
            #expect(error.code == .malformed(WireError(.truncated, at: 0)))
        }
        #expect(messages.count == 1, "what came before the fault is good")
    }

    /// An empty message is valid in protobuf, and is complete without a byte.
    @Test func acceptsEmptyUnits() throws {
        var reader = messageReader()
        var messages: [Message] = []
        var bytes = ByteBuffer(bytes: bigEndian(0) + bigEndian(0))
        try reader.read(&bytes, into: &messages)
        #expect(messages == [Message(.hup), Message(.hup)])
        var appends = appendReader()
        bytes = ByteBuffer(bytes: [1] + bigEndian(1) + bigEndian(0) + bigEndian(9) + [0])
        messages = []
        try appends.read(&bytes, into: &messages)
        #expect(
            messages == [
                Message(.append, to: Self.local, from: Self.peer, entries: [Entry()], commit: 9)
            ])
        #expect(appends.decoder.linkHeartbeatCount == 1)
    }

    @Test(arguments: 0..<60 as Range<UInt64>)
    func survivesGarbage(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        for _ in 0..<50 {
            let length = Int.random(in: 1...600, using: &random)
            var garbage = (0..<length).map { _ in UInt8.random(in: 0...255, using: &random) }
            // Small sizes are decoded further. Random ones are nearly always too long.
            for at in garbage.indices where Int.random(in: 0..<3, using: &random) > 0 {
                garbage[at] = garbage[at] % 4
            }
            feed(garbage, appendReader(), &random)
            feed(garbage, messageReader(), &random)
        }
    }

    /// Changes some bytes of captured streams, most of which can still be decoded.
    @Test(arguments: CapturedStream.all)
    func survivesMutations(_ stream: CapturedStream) throws {
        let original = try PeerFixture.bytes(stream.name + ".bin").prefix(3000)
        var random = SplitMix64(seed: UInt64(original.count))
        for _ in 0..<150 {
            var bytes = Array(original)
            for _ in 0...Int.random(in: 0..<4, using: &random) {
                let position = Int.random(in: 0..<bytes.count, using: &random)
                bytes[position] = UInt8.random(in: 0...255, using: &random)
            }
            switch stream.makeDecoder() {
            case .append(let reader): feed(bytes, reader, &random)
            case .message(let reader): feed(bytes, reader, &random)
            }
        }
    }

    /// Decodes in reads of random sizes until the end or the first fault, and checks the messages.
    private func feed<Decoder: FrameDecoder>(
        _ bytes: [UInt8], _ reader: FrameReader<Decoder>, _ random: inout SplitMix64
    ) {
        var reader = reader
        var messages: [Message] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            let size = Int.random(in: 1...rest.count, using: &random)
            var buffer = ByteBuffer(bytes: rest.prefix(size))
            rest = rest.dropFirst(size)
            do throws(StreamError) { try reader.read(&buffer, into: &messages) } catch {
                #expect(error.offset <= UInt64(bytes.count))
                break
            }
            #expect(buffer.readableBytes == 0)
        }
        for message in messages {
            _ = MessageCheck.check(message, local: Self.local, peer: Self.peer)
        }
    }
}
