internal import Addresses
internal import NIOHTTP1

/// Why a request gets no answer from a member.
///
/// 503 means that the request was not applied and may be repeated. 502 means that it may have been.
enum Refusal: Equatable {
    struct Try: Equatable {
        let url: EndpointURL
        let problem: String
    }

    /// The cluster has not published any client URL yet.
    case noEndpoints(lastAnswer: String)
    /// All endpoints failed recently and are skipped.
    case allRest([Try])
    /// All endpoints were tried.
    case allFailed([Try])
    /// The member received at least a part of the request and did not answer.
    case unanswered(method: String, Try)
    case tooManyConnections(limit: Int)

    var status: HTTPResponseStatus {
        if case .unanswered = self { return .badGateway }
        return .serviceUnavailable
    }

    /// The label in etcd's metric `etcd_proxy_dropped_total`.
    var label: String {
        switch self {
        case .noEndpoints, .allRest: "zero_endpoints"
        case .allFailed, .tooManyConnections: "failed_sending_request"
        case .unanswered: "failed_getting_response"
        }
    }

    /// The message for the client. It begins with etcd's text.
    var text: String {
        switch self {
        case .noEndpoints(let lastAnswer):
            "proxy: zero endpoints currently available: "
                + "no member has published client URLs yet (\(lastAnswer))"
        case .allRest(let tries):
            "proxy: zero endpoints currently available: all have failed recently: "
                + Self.text(of: tries)
        case .allFailed(let tries):
            "proxy: unable to get response from \(tries.count) endpoint(s): "
                + Self.text(of: tries)
        case .unanswered(let method, let attempt):
            "proxy: unable to get response from 1 endpoint(s): \(Self.text(of: [attempt])). "
                + "The \(method) may have been carried out there, so it was not sent to another"
        case .tooManyConnections(let limit):
            "proxy: \(limit) connections to members are open, the most this proxy opens "
                + "(--max-connections)"
        }
    }

    private static func text(of tries: [Try]) -> String {
        tries.map { "\($0.url): \($0.problem)" }.joined(separator: "; ")
    }
}
