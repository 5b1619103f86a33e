internal import HTTPServer
package import MemberEngine
internal import Metrics

/// The statuses of the client port's answers.
package enum Status: Int, Sendable {
    case ok = 200
    case created = 201
    case noContent = 204
    case movedPermanently = 301
    case badRequest = 400
    case unauthorized = 401
    case forbidden = 403
    case notFound = 404
    case methodNotAllowed = 405
    case requestTimeout = 408
    case conflict = 409
    case gone = 410
    case preconditionFailed = 412
    case bodyTooLarge = 413
    case unsupportedMediaType = 415
    case expectationFailed = 417
    case misdirected = 421
    case tooManyRequests = 429
    case headersTooLarge = 431
    case internalServerError = 500
    case notImplemented = 501
    case serviceUnavailable = 503
    case gatewayTimeout = 504

    /// Status and reason, as in a status line.
    var text: StaticString {
        switch self {
        case .ok: "200 OK"
        case .created: "201 Created"
        case .noContent: "204 No Content"
        case .movedPermanently: "301 Moved Permanently"
        case .badRequest: "400 Bad Request"
        case .unauthorized: "401 Unauthorized"
        case .forbidden: "403 Forbidden"
        case .notFound: "404 Not Found"
        case .methodNotAllowed: "405 Method Not Allowed"
        case .preconditionFailed: "412 Precondition Failed"
        case .requestTimeout: "408 Request Timeout"
        case .conflict: "409 Conflict"
        case .gone: "410 Gone"
        case .bodyTooLarge: "413 Request Entity Too Large"
        case .unsupportedMediaType: "415 Unsupported Media Type"
        case .expectationFailed: "417 Expectation Failed"
        case .misdirected: "421 Misdirected Request"
        case .tooManyRequests: "429 Too Many Requests"
        case .headersTooLarge: "431 Request Header Fields Too Large"
        case .internalServerError: "500 Internal Server Error"
        case .notImplemented: "501 Not Implemented"
        case .serviceUnavailable: "503 Service Unavailable"
        case .gatewayTimeout: "504 Gateway Timeout"
        }
    }
}

/// An answer without its body, its date, and the headers that depend on the connection.
///
/// `reference/client-api.md` §1, §3 and §8 list the headers.
package struct Answer: Sendable {
    package enum ContentType {
        case json, jsonUTF8, plainText, html, bytes, metrics
        case other(StaticString)

        var text: StaticString {
            switch self {
            case .json: "application/json"
            case .jsonUTF8: "application/json; charset=utf-8"
            case .plainText: "text/plain; charset=utf-8"
            case .html: "text/html; charset=utf-8"
            case .bytes: "application/octet-stream"
            case .metrics: Metrics.contentType
            case .other(let text): text
            }
        }
    }

    package var status: Status
    package var contentType: ContentType?
    /// `X-Etcd-Cluster-Id`
    package var hasClusterID = false
    /// `X-Etcd-Index`
    package var storeIndex: UInt64?
    /// `X-Raft-Index` and `X-Raft-Term`
    package var appliedAt: AppliedAt?
    /// `Allow`
    package var allow: StaticString?
    /// `X-Content-Type-Options: nosniff`
    package var forbidsSniffing = false
    /// `Location`
    package var location: [UInt8] = []
    /// Rare header lines, each with its end.
    package var extraLines: [UInt8] = []
    /// The connection closes after this answer.
    package var closes = false

    package init(_ status: Status, _ contentType: ContentType?) {
        (self.status, self.contentType) = (status, contentType)
    }

    /// A JSON answer with the cluster's id.
    package static func json(_ status: Status) -> Answer {
        var answer = Answer(status, .json)
        answer.hasClusterID = true
        return answer
    }

    /// The answer to a successful request for keys.
    package static func keys(_ status: Status, storeIndex: UInt64, at appliedAt: AppliedAt)
        -> Answer
    {
        var answer = json(status)
        answer.storeIndex = storeIndex
        answer.appliedAt = appliedAt
        return answer
    }

    /// The answer to a failed request for keys.
    package static func keysError(_ status: Status, storeIndex: UInt64) -> Answer {
        var answer = json(status)
        answer.storeIndex = storeIndex
        return answer
    }

    /// A page of plain text, such as those of 404 and 405.
    package static func page(_ status: Status) -> Answer {
        var answer = Answer(status, .plainText)
        answer.forbidsSniffing = true
        return answer
    }
}

/// The properties of a request that decide the framing of its answer.
package struct AnswerFraming: Equatable {
    /// The request is a HEAD, so the answer has no body.
    var isHead = false
    /// The client uses HTTP/1.0, which has no chunks, and keep-alive only on request.
    var isHTTP10 = false
    /// The answer has a stream of HTTP/2, whose end marks the end of the body.
    var isHTTP2 = false
    /// The client wants to keep the connection.
    package var keepsAlive = true
    /// The web page that sent the request, if it may read the answer.
    var grant = CrossOrigins.Grant.none

    /// Whether a body of unknown length is sent as it is.
    package var isUnchunked: Bool { isHTTP10 || isHTTP2 }
}

/// The end of a chunked body.
package enum ChunkEnd {
    package static let text = "0\r\n\r\n"
}
