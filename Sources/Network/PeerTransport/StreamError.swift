import ProtoWire

/// Why a stream's bytes are invalid. Its connection is closed.
struct StreamError: Error, Equatable, CustomStringConvertible {
    enum Code: Equatable, Sendable {
        case unknownFrame(UInt8)
        case tooLong(bytes: UInt64, limit: Int)
        case malformed(WireError)
    }

    let code: Code
    /// Where the invalid unit begins, in bytes from the start of the stream.
    var offset: UInt64 = 0

    init(_ code: Code) { self.code = code }

    var description: String { "at byte \(offset) of the stream: \(problem)" }

    private var problem: String {
        switch code {
        case .unknownFrame(let byte):
            "a frame of type \(byte), which the protocol does not have"
        case .tooLong(let bytes, let limit):
            "a frame of \(bytes) bytes, above the limit of \(limit)"
        case .malformed(let error): "\(error)"
        }
    }
}
