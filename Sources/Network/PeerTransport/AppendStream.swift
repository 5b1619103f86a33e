internal import NIOCore
internal import ProtoWire
internal import RaftModel

/// The stream of a leader's appends, `GET /raft/stream/msgapp/ID` ("msgapp v2"). It leaves out what
/// the receiver can derive. Integers are u64, big-endian.
///
///     link heartbeat   | 0 |
///
///     entries          | 1 | count | size | Entry | size | Entry | … | commit |
///                                  └───── count times ─────┘
///
///     append           | 2 | size | Message |
///
/// Both ends keep the log position after the last frame, a term and an index, both zero at first.
/// An append that continues there in the same term is sent as "entries": the receiver knows its
/// sender, receiver, term and preceding entry. Any other append, or one with a fingerprint, is sent
/// whole and sets the position.
///
/// Source: `reference/peer-protocol.md` §5.2; `Fixtures/peer/msgapp-*.bin`.
struct AppendStreamState: Equatable {
    var term: UInt64 = 0
    var index: UInt64 = 0

    /// Whether `message` can be sent as an "entries" frame.
    func isContinued(by message: Message) -> Bool {
        message.index == index && message.logTerm == term && message.term == term
            && message.fingerprint == 0
    }

    /// Call after each whole message.
    mutating func reset(after message: Message) {
        term = message.term
        index = message.entries.last?.index ?? message.index
    }

    /// Call after each "entries" frame. Wraps around instead of trapping on invalid input.
    mutating func advance(by count: Int) { index &+= UInt64(count) }
}

/// A frame's first byte. All are below 0x80, where a varint is its own byte.
enum AppendFrame: UInt8 {
    case linkHeartbeat = 0
    case entries = 1
    case message = 2
}

struct AppendStreamEncoder {
    private var state = AppendStreamState()

    static func encodeLinkHeartbeat(into buffer: inout ByteBuffer) {
        buffer.writeInteger(AppendFrame.linkHeartbeat.rawValue)
    }

    mutating func encode(_ message: Message, into buffer: inout ByteBuffer) {
        precondition(message.kind == .append, "this stream carries appends only")
        guard state.isContinued(by: message) else {
            let size = message.encodedSize
            buffer.write(bytesMax: 9 + size) { writer in
                writer.varint(UInt64(AppendFrame.message.rawValue))
                writer.bigEndian(UInt64(size))
                message.encode(into: &writer)
            }
            return state.reset(after: message)
        }
        buffer.write(bytesMax: Self.entriesFrameBytesMax(message.entries)) { writer in
            writer.varint(UInt64(AppendFrame.entries.rawValue))
            writer.bigEndian(UInt64(message.entries.count))
            for entry in message.entries {
                writer.bigEndian(UInt64(entry.encodedSize))
                entry.encode(into: &writer)
            }
            writer.bigEndian(message.commit)
        }
        state.advance(by: message.entries.count)
    }

    /// An upper bound, cheaper than the exact size. An entry takes its data and at most 44 bytes.
    private static func entriesFrameBytesMax(_ entries: [Entry]) -> Int {
        entries.reduce(17) { $0 + 8 + 36 + $1.data.count }
    }
}

struct AppendStreamDecoder: FrameDecoder {
    private enum Unit {
        case frameType
        case entryCount
        case entrySize
        case entry
        case commit
        case messageSize
        case message
    }

    private var unit = Unit.frameType
    private(set) var wantedBytes = 1
    private var state = AppendStreamState()
    /// The entries of the frame that is being read.
    private var entries: [Entry] = []
    private var missingEntryCount: UInt64 = 0
    private var frameBytes = 0

    private let local: MemberID
    private let peer: MemberID
    private let frameBytesMax: Int
    private(set) var linkHeartbeatCount = 0

    /// Limits the memory that a frame's announced count reserves.
    private static let reservedEntryCountMax: UInt64 = 1024

    /// - Parameters:
    ///   - local: this member, the receiver of the stream's appends.
    ///   - peer: the member that was dialled, their sender.
    init(local: MemberID, peer: MemberID, frameBytesMax: Int) {
        precondition(frameBytesMax > 0, "the limit is above zero")
        (self.local, self.peer, self.frameBytesMax) = (local, peer, frameBytesMax)
    }

    mutating func decode(
        _ bytes: UnsafeRawBufferPointer, into messages: inout [Message]
    ) throws(StreamError) {
        switch unit {
        case .frameType: try beginFrame(bytes[0])
        case .entryCount:
            missingEntryCount = bytes.bigEndianUnit
            entries.reserveCapacity(Int(min(missingEntryCount, Self.reservedEntryCountMax)))
            expectEntryOrCommit()
        case .entrySize:
            // Counts the array element too. Otherwise empty entries had no limit.
            frameBytes += MemoryLayout<Entry>.stride
            guard frameBytes <= frameBytesMax else {
                throw StreamError(.tooLong(bytes: UInt64(frameBytes), limit: frameBytesMax))
            }
            expect(.entry, try bytes.sizeUnit(max: frameBytesMax - frameBytes))
            frameBytes += wantedBytes
        case .entry:
            entries.append(try Self.decodeEntry(bytes))
            missingEntryCount -= 1
            expectEntryOrCommit()
        case .commit: finishEntries(commit: bytes.bigEndianUnit, into: &messages)
        case .messageSize: expect(.message, try bytes.sizeUnit(max: frameBytesMax))
        case .message:
            let message = try Message.decodeUnit(bytes)
            state.reset(after: message)
            messages.append(message)
            expect(.frameType, 1)
        }
    }

    private mutating func beginFrame(_ type: UInt8) throws(StreamError) {
        switch AppendFrame(rawValue: type) {
        case .linkHeartbeat: linkHeartbeatCount += 1
        case .entries:
            frameBytes = 0
            expect(.entryCount, 8)
        case .message: expect(.messageSize, 8)
        case nil: throw StreamError(.unknownFrame(type))
        }
    }

    private mutating func expect(_ unit: Unit, _ bytes: Int) {
        self.unit = unit
        wantedBytes = bytes
    }

    private mutating func expectEntryOrCommit() {
        expect(missingEntryCount > 0 ? .entrySize : .commit, 8)
    }

    private mutating func finishEntries(commit: UInt64, into messages: inout [Message]) {
        let count = entries.count
        messages.append(
            Message(
                .append, to: local, from: peer, term: state.term, logTerm: state.term,
                index: state.index, entries: entries, commit: commit))
        entries = []
        state.advance(by: count)
        expect(.frameType, 1)
    }

    private static func decodeEntry(_ bytes: UnsafeRawBufferPointer) throws(StreamError) -> Entry {
        do throws(WireError) { return try Entry.decode(bytes) } catch {
            throw StreamError(.malformed(error))
        }
    }
}
