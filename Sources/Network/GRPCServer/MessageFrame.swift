internal import CGzip

/// One message in the bytes of a stream.
///
///     ┌────────────────────┬───────────────────────┬────────┐
///     │ 1: is compressed   │ 4: length, big-endian │ bytes  │
///     └────────────────────┴───────────────────────┴────────┘
struct MessageFrame {
    static var prefixBytes: Int { 5 }

    private let payload: UnsafeRawBufferPointer
    private let isCompressed: Bool

    var size: Int { Self.prefixBytes + payload.count }

    /// Reads the first message. Returns nil if it is incomplete, and throws as soon as its prefix
    /// is unacceptable.
    init?(_ bytes: UnsafeRawBufferPointer, bytesMax: Int) throws(CallStatus) {
        guard bytes.count >= Self.prefixBytes else { return nil }
        guard bytes[0] <= 1 else {
            throw .malformed("received unexpected payload format \(bytes[0])")
        }
        let length = Int(UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: 1, as: UInt32.self)))
        guard length <= bytesMax else {
            let text = "grpc: received message larger than max (\(length) vs. \(bytesMax))"
            throw CallStatus(code: 8, message: text)
        }
        guard bytes.count - Self.prefixBytes >= length else { return nil }
        payload = UnsafeRawBufferPointer(rebasing: bytes[Self.prefixBytes...].prefix(length))
        isCompressed = bytes[0] == 1
    }

    /// Calls `body` with the message, decompressed if necessary.
    func withMessage(
        isGzip: Bool, bytesMax: Int, _ body: (UnsafeRawBufferPointer) -> Void
    ) throws(CallStatus) {
        guard isCompressed else { return body(payload) }
        guard isGzip else {
            throw .malformed("compressed flag set with identity or empty encoding")
        }
        // Deflate shrinks nothing by more than 1032 to 1.
        let capacity = min(bytesMax, 1032 * payload.count, Int(Int32.max))
        let room = UnsafeMutableRawBufferPointer.allocate(byteCount: capacity + 1, alignment: 1)
        defer { room.deallocate() }
        let count = kvd_gunzip(
            payload.baseAddress, UInt32(payload.count), room.baseAddress, UInt32(room.count))
        guard count != -1 else { throw .malformed("failed to decompress the received message") }
        guard (0...capacity).contains(count) else {
            let text = "grpc: received message after decompression larger than max \(bytesMax)"
            throw CallStatus(code: 8, message: text)
        }
        body(UnsafeRawBufferPointer(rebasing: room[..<count]))
    }

    static func writePrefix(size: Int, to bytes: UnsafeMutableRawBufferPointer) {
        bytes[0] = 0
        bytes.storeBytes(
            of: UInt32(truncatingIfNeeded: size).bigEndian, toByteOffset: 1, as: UInt32.self)
    }
}
