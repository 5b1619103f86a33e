package import NIOCore
package import NIOHTTP1
internal import TextFormats

/// NIO's decoder with two additions.
///
/// NIO's decoder fails at unknown methods and does not report the target, but the response has to
/// list the methods of the path (405 and `Allow`). So the bytes at which it failed are kept.
///
/// It also refuses targets with bytes above ASCII, which users type (`curl …/v2/keys/ключ`) and
/// etcd accepts. Such a request line is escaped and decoded again. That works for the first request
/// of a read only. Later ones, which a pipelining client sent, are refused.
package struct RequestDecoder: ByteToMessageDecoder {
    package typealias InboundOut = HTTPServerRequestPart

    /// The bytes of a head that are neither its target, nor names or values.
    private static let framingBytesMax = 256 << 10

    private var decoder: HTTPRequestDecoder
    private let limits: NIOHTTPDecoderLimitConfiguration
    private let leftover: DecoderLeftover
    /// The consumed beginning of a head.
    private var headBegun: ByteBuffer?
    /// The rest of a request with an escaped line.
    private var escaped: ByteBuffer?
    /// The end of that line has not arrived.
    private var isLineOpen = false

    package init(_ configuration: ConnectionLimits, leftover: DecoderLeftover) {
        limits = Self.limits(configuration)
        self.leftover = leftover
        decoder = Self.makeDecoder(limits)
    }

    private static func limits(
        _ configuration: ConnectionLimits
    ) -> NIOHTTPDecoderLimitConfiguration {
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = configuration.headerFieldBytesMax
        limits.maxHeaderListSize = configuration.headerBytesMax
        limits.maxHeaderFieldCount = configuration.headerFieldsMax
        return limits
    }

    private static func makeDecoder(
        _ limits: NIOHTTPDecoderLimitConfiguration
    ) -> HTTPRequestDecoder {
        HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes, limitConfiguration: limits)
    }

    package func decoderAdded(context: ChannelHandlerContext) {
        decoder.decoderAdded(context: context)
    }

    package func decoderRemoved(context: ChannelHandlerContext) {
        decoder.decoderRemoved(context: context)
    }

    package mutating func decode(
        context: ChannelHandlerContext, buffer: inout ByteBuffer
    ) throws -> DecodingState {
        leftover.noteBytes()
        let state =
            try escaped == nil
            ? decodePlain(context: context, buffer: &buffer)
            : decodeEscaped(context: context, adding: &buffer)
        // NIO's limits omit empty lines, blanks, and the bytes after a request for an upgrade.
        let heldBytes =
            buffer.readableBytes + (headBegun?.readableBytes ?? 0) + (escaped?.readableBytes ?? 0)
        leftover.heldBytes = heldBytes
        guard heldBytes <= limits.maxHeaderListSize + Self.framingBytesMax else {
            throw HTTPParserError.headerOverflow
        }
        return state
    }

    private mutating func decodePlain(
        context: ChannelHandlerContext, buffer: inout ByteBuffer
    ) throws -> DecodingState {
        let (start, partsCount) = (buffer.readerIndex, leftover.partsCount)
        do {
            let state = try decoder.decode(context: context, buffer: &buffer)
            if leftover.partsCount != partsCount {
                headBegun = nil
            } else if buffer.readerIndex > start {
                // The consumed bytes are still in the buffer.
                let count = buffer.readerIndex - start
                var whole = buffer
                whole.moveReaderIndex(to: start)
                if let bytes = whole.readSlice(length: count) { headBegun.append(bytes) }
            }
            return state
        } catch {
            leftover.bytes = buffer
            guard error as? HTTPParserError == .invalidURL, leftover.partsCount == partsCount
            else { throw error }
            return try restart(context: context, buffer: &buffer, error)
        }
    }

    /// Decodes the request from its beginning, with its line escaped.
    private mutating func restart(
        context: ChannelHandlerContext, buffer: inout ByteBuffer, _ error: any Error
    ) throws -> DecodingState {
        headBegun.append(buffer)
        guard var head = headBegun, RequestLine.isEscapable(head.readableBytesView) else {
            throw error
        }
        buffer.moveReaderIndex(to: buffer.writerIndex)
        headBegun = nil
        decoder.decoderRemoved(context: context)
        decoder = Self.makeDecoder(limits)
        decoder.decoderAdded(context: context)
        (escaped, isLineOpen) = (ByteBuffer(), true)
        return try decodeEscaped(context: context, adding: &head)
    }

    private mutating func decodeEscaped(
        context: ChannelHandlerContext, adding buffer: inout ByteBuffer
    ) throws -> DecodingState {
        var bytes = takeEscaped(adding: &buffer)
        do {
            let state = try decoder.decode(context: context, buffer: &bytes)
            if bytes.readableBytes > 0 || isLineOpen { escaped = bytes }
            return state
        } catch {
            leftover.bytes = bytes
            throw error
        }
    }

    private mutating func takeEscaped(adding buffer: inout ByteBuffer) -> ByteBuffer {
        var bytes = escaped ?? ByteBuffer()
        escaped = nil
        bytes.discardReadBytes()
        RequestLine.escape(&buffer, into: &bytes, isLineOpen: &isLineOpen)
        return bytes
    }

    package mutating func decodeLast(
        context: ChannelHandlerContext, buffer: inout ByteBuffer, seenEOF: Bool
    ) throws -> DecodingState {
        guard escaped != nil else {
            return try decoder.decodeLast(context: context, buffer: &buffer, seenEOF: seenEOF)
        }
        var bytes = takeEscaped(adding: &buffer)
        return try decoder.decodeLast(context: context, buffer: &bytes, seenEOF: seenEOF)
    }
}

/// The first line of a request, which may have bytes above ASCII.
private enum RequestLine {
    /// Whether the line is valid except for such bytes.
    static func isEscapable(_ head: ByteBufferView) -> Bool {
        let line = head.prefix { $0 != UInt8(ascii: "\n") }
        let method = line.prefix { $0 != UInt8(ascii: " ") }
        return !method.isEmpty && method.allSatisfy(DecoderLeftover.isTokenByte)
            && line.contains { $0 >= 0x80 }
    }

    /// Moves `source` to `target` and escapes bytes above ASCII in the line.
    static func escape(
        _ source: inout ByteBuffer, into target: inout ByteBuffer, isLineOpen: inout Bool
    ) {
        while isLineOpen, let byte = source.readInteger(as: UInt8.self) {
            if byte >= 0x80 {
                target.writeString("%" + String(byte, radix: 16))
            } else {
                target.writeInteger(byte)
            }
            if byte == UInt8(ascii: "\n") { isLineOpen = false }
        }
        target.writeBuffer(&source)
    }
}

extension ByteBuffer? {
    fileprivate mutating func append(_ bytes: ByteBuffer) {
        if self == nil { self = bytes } else { self?.writeImmutableBuffer(bytes) }
    }
}

/// Details that a `RequestDecoder` reports in addition to its parts.
package final class DecoderLeftover {
    /// The bytes at which the decoder failed.
    fileprivate(set) var bytes: ByteBuffer?
    /// The size of the unfinished head.
    package fileprivate(set) var heldBytes = 0
    /// The connection has received bytes.
    private var hadBytes = false
    /// The number of parts that have reached the next handler.
    package var partsCount = 0
    /// The number of bytes that have arrived since the owner has last set it.
    package var bytesCount = 0

    package init() {}

    package func noteBytes() { hadBytes = true }

    /// Returns whether bytes have arrived since the last call.
    package func takeHadBytes() -> Bool {
        defer { hadBytes = false }
        return hadBytes
    }

    /// Whether the leftover bytes begin a TLS handshake.
    package var isTLS: Bool { bytes?.readableBytesView.starts(with: [0x16, 0x03]) ?? false }

    /// Returns the log line for a client that speaks TLS to a plain port.
    package static func complaintOfTLS(from address: SocketAddress?) -> String {
        let client = address?.ipAddress?.withoutIPv4Mapping ?? "?"
        return
            "a client at \(client) speaks TLS to a port without it: it has to use "
            + "http://, or --listen-client-urls https:// with --cert-file and --key-file"
    }

    /// Returns the fault for a decoder's error.
    ///
    /// - Parameters:
    ///   - isIdle: no part of a request came before.
    ///   - partsInRead: the number of parts in the same read.
    package func fault(
        for error: HTTPParserError, isIdle: Bool, partsInRead: Int, origins: CrossOrigins
    ) -> RequestFault {
        if error == .headerOverflow { return .headersTooLarge }
        if error == .invalidMethod, isIdle, partsInRead == 0,
            let fault = unknownMethod(origins)
        {
            return fault
        }
        return .malformed
    }

    /// Returns a fault with the target if the bytes begin with a complete request line. Works for
    /// the first request of a read only.
    private func unknownMethod(_ origins: CrossOrigins) -> RequestFault? {
        guard let bytes = bytes?.readableBytesView else { return nil }
        let line = bytes.prefix { $0 != UInt8(ascii: "\r") }
        let words = line.split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
        guard words.count == 3, !words[0].isEmpty, words[0].allSatisfy(Self.isTokenByte) else {
            return nil
        }
        let version = words[2]
        guard version.elementsEqual("HTTP/1.1".utf8) || version.elementsEqual("HTTP/1.0".utf8)
        else { return nil }
        return .unknownMethod(
            target: String(decoding: words[1], as: UTF8.self),
            isHTTP10: version.last == UInt8(ascii: "0"),
            grant: origins.isEmpty ? .none : origins.grant(to: Self.origin(in: bytes)))
    }

    /// Returns the request's `Origin` if it arrived together with the request line.
    private static func origin(in head: ByteBufferView) -> String? {
        for line in head.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            .dropFirst()
        {
            let line = line.last == UInt8(ascii: "\r") ? line.dropLast() : line
            if line.isEmpty { return nil }
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { continue }
            let name = String(decoding: line[..<colon].prefix(16), as: UTF8.self)
            guard name.lowercased() == "origin" else { continue }
            let value = line[line.index(after: colon)...].trimmingBlanks()
            return String(decoding: value, as: UTF8.self)
        }
        return nil
    }

    static func isTokenByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: "!#$%&'*+-.^_`|~".utf8.contains(byte)
        }
    }
}
