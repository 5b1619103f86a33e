internal import NIOHTTP1

/// An HTTP/1.1 request on a connection of its own.
package struct HTTPCall: Equatable, Sendable {
    package enum Method: String, Sendable {
        case get = "GET"
        case put = "PUT"
    }

    package struct Response: Sendable {
        package var status: Int
        package var body: [UInt8] = []
        /// The time from the request's last byte to the response's.
        package var roundTrip = Duration.zero
        var headers: HTTPHeaders

        /// Returns the first header of this name, ignoring case.
        package func header(_ name: String) -> String? { headers.first(name: name) }
    }

    package var method: Method
    /// Path and query.
    package var target: String
    /// A body of type `application/x-www-form-urlencoded`.
    package var form: String?
    package var connectTimeout: Duration
    /// From the connection to the end of the response. nil waits as long as the other machine is
    /// reachable.
    package var answerTimeout: Duration?

    package init(
        _ method: Method, _ target: String, form: String? = nil, connectTimeout: Duration,
        answerTimeout: Duration?
    ) {
        (self.method, self.target, self.form) = (method, target, form)
        (self.connectTimeout, self.answerTimeout) = (connectTimeout, answerTimeout)
    }
}
