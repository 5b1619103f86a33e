internal import Monitoring
internal import RouteServer
internal import V2Store

/// Why a request for `/v2/keys` was refused before it came to the store. The answer has index 0.
struct KeysError: Error, Equatable {
    var code: ErrorCode
    var cause: String
    /// nil for the status of `code`.
    var status: Status?

    init(_ code: ErrorCode, _ cause: String) {
        self.code = code
        self.cause = cause
    }

    static func form(_ cause: String) -> KeysError { KeysError(.invalidForm, cause) }

    /// - Parameter size: nil if the client did not announce it.
    static func formTooLarge(_ size: Int?, limit: Int) -> KeysError {
        // Clients may look for etcd's text.
        if limit == RouteSettings.etcdFormBytesMax { return form("http: POST too large") }
        let size = size.map { "\($0)" } ?? "more than \(limit)"
        var fault = form(
            "the form has \(size) bytes; this member takes \(limit) (--max-request-bytes)")
        fault.status = .bodyTooLarge
        return fault
    }

    static func keyTooLong(_ size: Int, limit: Int) -> KeysError {
        KeysError(
            .invalidField, "the key has \(size) bytes; this member takes \(limit) (--max-key-bytes)"
        )
    }

    static func keyTooDeep(limit: Int) -> KeysError {
        KeysError(
            .invalidField, "the key has more than \(limit) elements, which is this member's limit")
    }

    static func tooManyWatchers(limit: Int) -> KeysError {
        var fault = KeysError(
            .raftInternal,
            "\(limit) watchers exist, which is this member's limit (--max-watchers); "
                + "watch on another member")
        fault.status = .serviceUnavailable
        return fault
    }

    static let semicolon = form("invalid semicolon separator in query")

    /// - Parameter escape: begins with the broken escape. Three bytes are shown.
    static func brokenEscape(_ escape: UnsafeRawBufferPointer) -> KeysError {
        form("invalid URL escape \(quoted(escape.prefix(3)))")
    }

    static func invalidValue(_ code: ErrorCode, of parameter: KeysParameter) -> KeysError {
        KeysError(code, "invalid value for \"\(parameter.name)\"")
    }

    /// Adds double quotes, and escapes everything but printable ASCII.
    private static func quoted(_ bytes: Slice<UnsafeRawBufferPointer>) -> String {
        var text = "\""
        for byte in bytes {
            switch byte {
            case UInt8(ascii: "\""): text += "\\\""
            case UInt8(ascii: "\\"): text += "\\\\"
            case 0x20..<0x7F: text.unicodeScalars.append(Unicode.Scalar(byte))
            default:
                text += "\\x" + (byte < 16 ? "0" : "") + String(byte, radix: 16)
            }
        }
        return text + "\""
    }
}

extension ErrorCode {
    /// The status of an answer with this error. Source: `reference/client-api.md` §7.
    var status: Status {
        switch self {
        case .keyNotFound: .notFound
        case .notFile, .directoryNotEmpty: .forbidden
        case .compareFailed, .nodeExists: .preconditionFailed
        case .unauthorized: .unauthorized
        case .raftInternal, .leaderElection: .internalServerError
        default: .badRequest
        }
    }
}
