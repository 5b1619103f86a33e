import GRPCServer
import V3Model

/// Errors in the forms of etcd 3.4 and 3.5, which the clients of later versions read too.
extension CallStatus {
    var httpStatus: Int { http.status }

    private var http: (status: Int, reason: String) {
        switch code {
        case 1: (408, "Request Timeout")
        case 3, 9, 11: (400, "Bad Request")
        case 4: (504, "Gateway Timeout")
        case 5: (404, "Not Found")
        case 6, 10: (409, "Conflict")
        case 7: (403, "Forbidden")
        case 8: (429, "Too Many Requests")
        case 12: (501, "Not Implemented")
        case 14: (503, "Service Unavailable")
        case 16: (401, "Unauthorized")
        default: (500, "Internal Server Error")
        }
    }

    /// The body of a failed call.
    var json: [UInt8] {
        let text = quotedMessage
        return Array(#"{"error":\#(text),"code":\#(code),"message":\#(text)}"#.utf8)
    }

    /// The last line of a failed stream.
    var jsonLine: [UInt8] {
        let codes = #""grpc_code":\#(code),"http_code":\#(http.status)"#
        let texts = #""message":\#(quotedMessage),"http_status":"\#(http.reason)""#
        return Array("{\"error\":{\(codes),\(texts)}}\n".utf8)
    }

    private var quotedMessage: String {
        var json: [UInt8] = []
        Array(message.utf8).withUnsafeBytes { json.append(jsonString: $0) }
        return String(decoding: json, as: UTF8.self)
    }
}
