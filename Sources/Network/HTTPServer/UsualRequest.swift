package import NIOCore
internal import NIOHTTP1

/// Reads the requests that nearly all clients send, in one step and without copying anything.
///
/// `RequestDecoder` takes several times as long, but supports all of HTTP/1. So this type accepts
/// only unambiguous requests of this form, and leaves all others to the decoder:
///
///     GET, HEAD, PUT, POST or DELETE, a path, HTTP/1.1
///     Host: …                                  once; no Transfer-Encoding, Expect or Upgrade
///     Connection: close or keep-alive          at most once
///     Content-Length: …                        at most once; the body has arrived, too
package struct UsualRequest {
    package let head: RequestHead
    package let facts: HeadFacts
    package let body: ByteBuffer?

    package enum Reading {
        case request(UsualRequest)
        /// The head is incomplete, but usual so far.
        case incomplete
        /// A usual request of `bytesCount` bytes whose body is large or has not arrived.
        case long(bytesCount: Int)
        case unusual
    }

    /// Heads above this size are unusual.
    private static let headBytesMax = 8 << 10

    /// Reads one request from the beginning of `bytes`. Only the result `.request` consumes bytes.
    ///
    /// - Parameter bodyBytesMax: a request with a larger body is `long`.
    package static func take(
        from bytes: inout ByteBuffer, _ limits: ConnectionLimits, bodyBytesMax: Int
    ) -> Reading {
        let scan = bytes.withUnsafeReadableBytes { HeadScan($0) }
        let headBytesMax = min(
            Self.headBytesMax, limits.headerFieldBytesMax, limits.headerBytesMax)
        guard scan.end <= headBytesMax, scan.fieldsCount <= limits.headerFieldsMax else {
            return .unusual
        }
        switch scan.result {
        case .unusual: return .unusual
        case .incomplete: return bytes.readableBytes <= headBytesMax ? .incomplete : .unusual
        case .complete: break
        }
        let bodyCount = scan.facts.bodyBytesCount ?? 0
        guard bodyCount <= bodyBytesMax, scan.end + bodyCount <= bytes.readableBytes else {
            return .long(bytesCount: scan.end + bodyCount)
        }
        let start = bytes.readerIndex
        guard
            let target = bytes.getSlice(
                at: start + scan.target.lowerBound, length: scan.target.count),
            let lines = bytes.getSlice(at: start + scan.fields, length: scan.end - 2 - scan.fields)
        else { return .unusual }
        bytes.moveReaderIndex(forwardBy: scan.end)
        return .request(
            UsualRequest(
                head: RequestHead(
                    scan.method, target: target, keepsAlive: scan.keepsAlive, lines: lines),
                facts: scan.facts, body: bodyCount == 0 ? nil : bytes.readSlice(length: bodyCount)))
    }
}

/// The parsed fields of a request head and their offsets, counted from its first byte.
private struct HeadScan {
    enum Result { case complete, incomplete, unusual }

    private(set) var result = Result.unusual
    private(set) var method = HTTPMethod.GET
    private(set) var target = 0..<0
    private(set) var keepsAlive = true
    private(set) var facts = HeadFacts()
    private(set) var fieldsCount = 0
    /// The beginning of the header lines.
    private(set) var fields = 0
    /// The end of the head.
    private(set) var end = 0
    private var hasConnectionField = false

    private static let version: StaticString = " HTTP/1.1"
    /// The length of the longest method plus its space.
    private static let methodBytesMax = 7

    init(_ bytes: UnsafeRawBufferPointer) {
        var reader = HeadReader(bytes)
        result = readLine(&reader, bytes)
        guard result == .complete else { return }
        fields = reader.offset
        result = readFields(&reader, bytes)
        end = reader.offset
    }

    private mutating func readLine(
        _ reader: inout HeadReader, _ bytes: UnsafeRawBufferPointer
    ) -> Result {
        guard let (method, start) = Self.method(of: bytes) else {
            return bytes.count < Self.methodBytesMax ? .incomplete : .unusual
        }
        guard let line = reader.nextLine() else { return Self.without(line: bytes) }
        let end = line.count - Self.version.utf8CodeUnitCount
        guard start < end, line[start] == UInt8(ascii: "/"),
            Self.begins(UnsafeRawBufferPointer(rebasing: line[end...]), Self.version),
            Self.isTarget(UnsafeRawBufferPointer(rebasing: line[start..<end]))
        else { return .unusual }
        (self.method, target) = (method, start..<end)
        return .complete
    }

    /// Returns the method, and where the target begins.
    @inline(__always)
    private static func method(of bytes: UnsafeRawBufferPointer) -> (HTTPMethod, start: Int)? {
        if begins(bytes, "GET ") { return (.GET, 4) }
        if begins(bytes, "PUT ") { return (.PUT, 4) }
        if begins(bytes, "POST ") { return (.POST, 5) }
        if begins(bytes, "DELETE ") { return (.DELETE, 7) }
        if begins(bytes, "HEAD ") { return (.HEAD, 5) }
        return nil
    }

    private mutating func readFields(
        _ reader: inout HeadReader, _ bytes: UnsafeRawBufferPointer
    ) -> Result {
        while true {
            guard let line = reader.nextLine() else {
                return Self.without(line: UnsafeRawBufferPointer(rebasing: bytes[reader.offset...]))
            }
            if line.isEmpty { break }
            guard let (name, value) = HeadReader.field(in: line), Self.isName(name),
                Self.isText(value), add(name, value)
            else { return .unusual }
            fieldsCount += 1
        }
        let isUsual =
            facts.hostsCount == 1 && !facts.isUpgrade && !facts.hasTransferEncoding
            && !facts.expectsContinue && !facts.expectsUnknown
        return isUsual ? .complete : .unusual
    }

    /// Returns false if the field is unusual.
    @inline(__always)
    private mutating func add(
        _ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer
    ) -> Bool {
        switch name.count {
        case 10 where name.isCaseInsensitively("connection"):
            guard !hasConnectionField else { return false }
            hasConnectionField = true
            keepsAlive = value.isCaseInsensitively("keep-alive")
            return keepsAlive || value.isCaseInsensitively("close")
        case 14 where name.isCaseInsensitively("content-length"):
            // Nine digits cannot overflow.
            guard facts.bodyBytesCount == nil, (1...9).contains(value.count),
                value.allSatisfy({ $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") })
            else { return false }
        case 16 where name.isCaseInsensitively("proxy-connection"): return false
        default: break
        }
        facts.add(name, value)
        return true
    }

    /// Returns the result for a line whose terminator in `rest` is missing or invalid.
    private static func without(line rest: UnsafeRawBufferPointer) -> Result {
        HeadReader.first(UInt8(ascii: "\n"), in: rest) == nil ? .incomplete : .unusual
    }

    @inline(__always)
    private static func begins(_ bytes: UnsafeRawBufferPointer, _ text: StaticString) -> Bool {
        guard bytes.count >= text.utf8CodeUnitCount else { return false }
        for offset in 0..<text.utf8CodeUnitCount where bytes[offset] != text.utf8Start[offset] {
            return false
        }
        return true
    }

    @inline(__always)
    private static func isTarget(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.allSatisfy { $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "#") }
    }

    @inline(__always)
    private static func isText(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.allSatisfy { $0 >= 0x20 && $0 < 0x7F }
    }

    /// Whether the name has only letters, digits and hyphens. Other characters are unusual.
    @inline(__always)
    private static func isName(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.allSatisfy { byte in
            switch byte | 0x20 {
            case UInt8(ascii: "a")...UInt8(ascii: "z"): true
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"): byte & 0x20 != 0
            default: false
            }
        }
    }
}
