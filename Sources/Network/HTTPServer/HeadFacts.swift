package import NIOHTTP1

/// Why a request is malformed. The connection closes after the response.
package enum RequestFault: Equatable {
    /// Not HTTP/1.x, or ambiguous.
    case malformed
    case missingHost
    case tooManyHosts
    case headersTooLarge
    /// An `Expect` other than `100-continue`.
    case unknownExpectation
    /// The client took too long to send it.
    case tooSlow
    /// Only the method is unknown.
    case unknownMethod(target: String, isHTTP10: Bool, grant: CrossOrigins.Grant)
}

/// The values that kvd needs from a request's headers, found in one pass.
package struct HeadFacts: Equatable {
    package var mediaType = MediaType.absent
    package private(set) var expectsContinue = false
    package var expectsUnknown = false
    /// The client offers another protocol. The decoder reads nothing after such a request, so the
    /// connection has to close.
    package private(set) var isUpgrade = false
    package var hostsCount = 0
    /// The request comes from a browser.
    package private(set) var hasOrigin = false
    private(set) var hasTransferEncoding = false
    /// The decoder reads the body as chunked, but other parsers may not.
    private var hasUnclearLength = false
    /// `Content-Length`
    package var bodyBytesCount: Int?

    package init() {}

    package init(_ headers: HTTPHeaders) {
        for (name, value) in headers {
            var (name, value) = (name, value)
            name.withUTF8 { name in
                value.withUTF8 { value in
                    add(UnsafeRawBufferPointer(name), UnsafeRawBufferPointer(value))
                }
            }
        }
    }

    mutating func add(_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
        switch name.count {
        case 4 where name.isCaseInsensitively("host"): hostsCount += 1
        case 6 where name.isCaseInsensitively("expect"): addExpectation(value)
        case 6 where name.isCaseInsensitively("origin"): hasOrigin = true
        case 7 where name.isCaseInsensitively("upgrade"): isUpgrade = true
        case 12 where name.isCaseInsensitively("content-type"): mediaType = MediaType(value)
        case 14 where name.isCaseInsensitively("content-length"):
            bodyBytesCount = Int(String(decoding: value, as: UTF8.self))
        case 17 where name.isCaseInsensitively("transfer-encoding"):
            if hasTransferEncoding || !value.isCaseInsensitively("chunked") {
                hasUnclearLength = true
            }
            hasTransferEncoding = true
        default: break
        }
    }

    private mutating func addExpectation(_ value: UnsafeRawBufferPointer) {
        if value.isCaseInsensitively("100-continue") {
            expectsContinue = true
        } else if !value.isEmpty {
            expectsUnknown = true
        }
    }

    package func fault(version: HTTPVersion) -> RequestFault? {
        // HTTP/1.0 has no such header. Some parsers ignore it and find no body.
        if hasUnclearLength || hasTransferEncoding && version.minor == 0 { return .malformed }
        if version.minor >= 1, hostsCount == 0 { return .missingHost }
        if hostsCount > 1 { return .tooManyHosts }
        return expectsUnknown ? .unknownExpectation : nil
    }
}

extension UnsafeRawBufferPointer {
    /// - Parameter text: lower-case ASCII.
    @inline(__always)
    func isCaseInsensitively(_ text: StaticString) -> Bool {
        guard count == text.utf8CodeUnitCount else { return false }
        for (offset, byte) in enumerated() {
            let isUpper = byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z")
            if (isUpper ? byte | 0x20 : byte) != text.utf8Start[offset] { return false }
        }
        return true
    }
}
