internal import NIOCore
internal import RaftModel

/// Decodes a stream of units. The size of each is known before it arrives: a type byte, a length,
/// an entry, a message.
protocol FrameDecoder {
    /// Size of the next unit. Zero for an empty message or entry; the unit after that has bytes.
    var wantedBytes: Int { get }

    /// Takes the next unit, of exactly `wantedBytes` bytes. The decoder must not be used after it
    /// has thrown.
    mutating func decode(
        _ unit: UnsafeRawBufferPointer, into messages: inout [Message]
    ) throws(StreamError)
}

/// Splits the socket's reads, which end anywhere, into the units of a `FrameDecoder`.
///
/// A unit that is whole in a read is decoded in place. Only a unit that spans two reads is copied,
/// into `partial`:
///
///     read 1   | unit | unit | un|        un ──▶ partial
///     read 2   |it| unit | unit  |        it ──▶ partial, decode, empty it; the rest in place
struct FrameReader<Decoder: FrameDecoder> {
    private(set) var decoder: Decoder
    private var partial = ByteBuffer()
    /// Bytes of all units so far.
    private var takenBytes: UInt64 = 0
    private var isFaulty = false

    /// Limits the memory that an announced size reserves. More is allocated as bytes arrive.
    private static var reservedBytesMax: Int { 1 << 20 }

    init(_ decoder: Decoder) { self.decoder = decoder }

    /// Takes all of `bytes`, and appends the messages that are complete with them.
    mutating func read(
        _ bytes: inout ByteBuffer, into messages: inout [Message]
    ) throws(StreamError) {
        precondition(!isFaulty, "a faulty stream is not read further")
        if partial.readableBytes > 0 {
            try completePartial(&bytes, into: &messages)
            if partial.readableBytes > 0 { return }
        }
        try bytes.readWithUnsafeReadableBytes { (memory) throws(StreamError) -> Int in
            try decodeUnits(memory, into: &messages)
        }
        guard bytes.readableBytes > 0 else { return }
        partial.reserveCapacity(min(decoder.wantedBytes, Self.reservedBytesMax))
        partial.writeBuffer(&bytes)
    }

    /// Fills up `partial`, and decodes it if its unit is complete.
    private mutating func completePartial(
        _ bytes: inout ByteBuffer, into messages: inout [Message]
    ) throws(StreamError) {
        let missing = decoder.wantedBytes - partial.readableBytes
        assert(missing > 0, "a complete unit is never left in partial")
        guard var part = bytes.readSlice(length: min(missing, bytes.readableBytes)) else { return }
        partial.writeBuffer(&part)
        guard partial.readableBytes == decoder.wantedBytes else { return }
        // Moved out, so that the decoder can change while its bytes are read.
        var whole = partial
        partial = ByteBuffer()
        try whole.withUnsafeReadableBytes { (memory) throws(StreamError) in
            _ = try decodeUnits(memory, into: &messages)
        }
        // Keeps the memory for the next unit, unless it is as large as a snapshot.
        if whole.capacity <= Self.reservedBytesMax {
            whole.clear()
            partial = whole
        }
    }

    /// Decodes the whole units at the start of `memory`, and returns their size.
    private mutating func decodeUnits(
        _ memory: UnsafeRawBufferPointer, into messages: inout [Message]
    ) throws(StreamError) -> Int {
        var taken = 0
        // Ends, as a unit of zero bytes is always followed by a longer one.
        while memory.count - taken >= decoder.wantedBytes {
            let end = taken + decoder.wantedBytes
            let unit = UnsafeRawBufferPointer(rebasing: memory[taken..<end])
            do throws(StreamError) { try decoder.decode(unit, into: &messages) } catch {
                isFaulty = true
                var located = error
                located.offset = takenBytes
                throw located
            }
            takenBytes += UInt64(end - taken)
            taken = end
        }
        return taken
    }
}

extension UnsafeRawBufferPointer {
    /// The big-endian integer in a unit of 8 bytes.
    var bigEndianUnit: UInt64 {
        precondition(count == 8, "an integer unit has 8 bytes")
        return UInt64(bigEndian: loadUnaligned(as: UInt64.self))
    }
}
