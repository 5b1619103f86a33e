package import MemberEngine
internal import RouteServer
package import V2Store

/// Serves paths in addition to those of a member, or instead of them. Asked before the route table.
///
/// The router decides, and the client port carries out the decision. Requests that it maps to keys
/// are served like requests for `/v2/keys`, watches included. Called on the engine's event loop.
package protocol RequestRouter: AnyObject {
    func route(_ request: RoutedRequest, _ engine: Engine) -> RequestRoute
    /// Returns writes to make after `event`, which is the result of a client's write on this
    /// member.
    func writes(after event: Event, _ engine: Engine) -> [RoutedWrite]
}

/// A request as a router sees it.
package struct RoutedRequest: Sendable {
    /// As in the request line.
    package var method: String
    /// Without the query, as sent.
    package var path: String
    package var query: String
    /// The body, if it is a form.
    package var form: String
    /// The header `Host`.
    package var host: String

    package init(
        method: String, path: String, query: String = "", form: String = "", host: String = ""
    ) {
        (self.method, self.path, self.query) = (method, path, query)
        (self.form, self.host) = (form, host)
    }
}

/// How a request is answered.
package enum RequestRoute: Equatable, Sendable {
    /// As on any member.
    case member
    /// Like a request with this target, which is a path and a query.
    case keys(String)
    case page(TextPage)
    /// With the keys API's error for a missing key.
    case noSuchKey(String)
    /// Make these writes in this order. The answer depends on whether the last one succeeds.
    case write([RoutedWrite], then: TextPage, otherwise: TextPage)
}

/// A whole answer.
package struct TextPage: Equatable, Sendable {
    package enum Status: Equatable, Sendable {
        case ok, badRequest, notFound, methodNotAllowed, serviceUnavailable
    }

    package var status: Status
    /// Plain text.
    package var body: String
    /// Further header lines, each with its end.
    package var headerLines: String

    package init(_ status: Status, _ body: String, headerLines: String = "") {
        (self.status, self.body, self.headerLines) = (status, body, headerLines)
    }
}

/// A PUT of a key.
package struct RoutedWrite: Equatable, Sendable {
    /// The client's key, such as `/a/b`.
    package var key: String
    /// nil for a directory.
    package var value: String?
    package var mustExist: Bool
    /// nil if it does not expire.
    package var timeToLive: Duration?

    package init(
        _ key: String, value: String? = nil, mustExist: Bool, timeToLive: Duration? = nil
    ) {
        (self.key, self.value) = (key, value)
        (self.mustExist, self.timeToLive) = (mustExist, timeToLive)
    }
}
