internal import Glibc

/// What the headers of one request say. It is filled field by field.
struct RequestHeaders {
    private(set) var method: MethodTable.Entry?
    private(set) var token: String?
    private(set) var requiresLeader = false
    /// `grpc-timeout`, in nanoseconds.
    private(set) var timeout: Int64?
    private(set) var isGzip = false
    /// The size of the fields, counted as HTTP/2 does.
    private(set) var bytesCount = 0
    private var isPost = false
    private(set) var isGRPC = false
    /// The beginning of a path that has no method.
    private var unknownPath: [UInt8] = []
    private var hasTokenField = false
    private var fault: CallStatus?

    mutating func add(
        name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _ methods: MethodTable
    ) {
        bytesCount += name.count + value.count + 32
        if name.equals(":path") {
            method = methods.method(at: value)
            if method == nil { unknownPath = Array(value.prefix(200)) }
        } else if name.equals(":method") {
            isPost = value.equals("POST")
        } else if name.equals("content-type") {
            isGRPC = Self.isGRPC(contentType: value)
        } else if name.equals("grpc-timeout") {
            timeout = Self.nanoseconds(timeout: value)
            if timeout == nil { fault = .malformed("malformed grpc-timeout \(value.quoted)") }
        } else if name.equals("token") {
            if !hasTokenField { token = String(decoding: value, as: UTF8.self) }
            hasTokenField = true
        } else if name.equals("authorization") {
            if token == nil { token = String(decoding: value, as: UTF8.self) }
        } else if name.equals("hasleader") {
            requiresLeader = value.equals("true")
        } else if name.equals("grpc-encoding") {
            isGzip = value.equals("gzip")
            guard !isGzip, !value.isEmpty, !value.equals("identity") else { return }
            let text = "grpc: Decompressor is not installed for grpc-encoding \(value.quoted)"
            fault = CallStatus(code: 12, message: text)
        }
    }

    /// Why the request is no call that can be served; nil if it is one.
    func refusal(_ methods: MethodTable) -> (httpStatus: StaticString, status: CallStatus)? {
        guard isGRPC else {
            if let status = methods.refusal, status.code == 14 { return ("503", status) }
            let text = "this port serves only application/grpc over HTTP/2"
            return ("415", CallStatus(code: 3, message: text))
        }
        guard isPost else { return ("405", .malformed("the method of a call must be POST")) }
        guard method != nil else { return ("200", methods.status(ofUnknown: unknownPath)) }
        return fault.map { ("200", $0) }
    }

    private static func isGRPC(contentType value: UnsafeRawBufferPointer) -> Bool {
        let type: StaticString = "application/grpc"
        let length = type.utf8CodeUnitCount
        guard UnsafeRawBufferPointer(rebasing: value.prefix(length)).equals(type) else {
            return false
        }
        return value.count == length || value[length] == UInt8(ascii: "+")
            || value[length] == UInt8(ascii: ";")
    }

    /// Parses one to eight digits and a unit. Times above a century count as one.
    static func nanoseconds(timeout value: UnsafeRawBufferPointer) -> Int64? {
        guard (2...9).contains(value.count) else { return nil }
        var number: Int64 = 0
        for byte in value.dropLast() {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
            number = number * 10 + Int64(byte - UInt8(ascii: "0"))
        }
        let unit: Int64
        switch Unicode.Scalar(value[value.count - 1]) {
        case "n": unit = 1
        case "u": unit = 1000
        case "m": unit = 1_000_000
        case "S": unit = 1_000_000_000
        case "M": unit = 60_000_000_000
        case "H": unit = 3_600_000_000_000
        default: return nil
        }
        let century: Int64 = 100 * 365 * 24 * 3_600_000_000_000
        return min(number, century / unit) * unit
    }
}

extension UnsafeRawBufferPointer {
    @inline(__always) func equals(_ text: StaticString) -> Bool {
        guard count == text.utf8CodeUnitCount, let baseAddress else { return false }
        return memcmp(baseAddress, text.utf8Start, count) == 0
    }

    fileprivate var quoted: String { "\"\(String(decoding: prefix(40), as: UTF8.self))\"" }
}
