internal import NIOCore
internal import NIOHTTP1

/// NIO's decoder, fed one piece at a time. Tells TLS from other invalid input, and drops input that
/// follows the last answer.
struct PeerRequestDecoder: ByteToMessageDecoder {
    typealias InboundOut = HTTPServerRequestPart

    /// The connection begins with a TLS handshake, on a port without TLS.
    struct IsTLS: Error {}

    /// Shared with the handler that answers.
    final class Drain {
        /// Set after the last answer. The input that has arrived by then is dropped.
        var isOpen = false
    }

    /// NIO decodes all of a buffer before a handler can stop it, and chunks of one byte take 150
    /// times their size in memory.
    private static let pieceBytes = 8 << 10

    private let decoder = HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes)
    private let drain: Drain
    /// Bytes of an incomplete head, which the decoder has seen and leaves in the buffer.
    private var seenCount = 0

    init(_ drain: Drain) { self.drain = drain }

    func decoderAdded(context: ChannelHandlerContext) { decoder.decoderAdded(context: context) }

    func decoderRemoved(context: ChannelHandlerContext) {
        decoder.decoderRemoved(context: context)
    }

    mutating func decode(
        context: ChannelHandlerContext, buffer: inout ByteBuffer
    ) throws -> DecodingState {
        guard !drain.isOpen else {
            buffer.moveReaderIndex(forwardBy: buffer.readableBytes)
            return .needMoreData
        }
        let count = min(buffer.readableBytes, seenCount + Self.pieceBytes)
        guard var piece = buffer.getSlice(at: buffer.readerIndex, length: count) else {
            return .needMoreData
        }
        let isTLS = piece.readableBytesView.starts(with: [0x16, 0x03])
        do { _ = try decoder.decode(context: context, buffer: &piece) } catch {
            throw isTLS ? IsTLS() : error
        }
        seenCount = piece.readableBytes
        buffer.moveReaderIndex(forwardBy: count - seenCount)
        return buffer.readableBytes > seenCount ? .continue : .needMoreData
    }

    func decodeLast(
        context: ChannelHandlerContext, buffer: inout ByteBuffer, seenEOF: Bool
    ) throws -> DecodingState {
        guard !drain.isOpen else {
            buffer.moveReaderIndex(forwardBy: buffer.readableBytes)
            return .needMoreData
        }
        return try decoder.decodeLast(context: context, buffer: &buffer, seenEOF: seenEOF)
    }
}
