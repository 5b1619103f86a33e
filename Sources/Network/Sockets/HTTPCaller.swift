package import Addresses
package import NIOCore
internal import NIOHTTP1

/// Sends each `HTTPCall` on a connection of its own.
///
/// Can be used on any thread. The futures belong to the given event loop.
package struct HTTPCaller: Sendable {
    package static let defaultResponseBytesMax = 16 << 20

    private let eventLoop: any EventLoop
    private let security: TransportSecurity
    private let responseBytesMax: Int

    package init(
        eventLoop: any EventLoop, security: TransportSecurity = TransportSecurity(),
        responseBytesMax: Int = defaultResponseBytesMax
    ) {
        self.eventLoop = eventLoop
        self.security = security
        self.responseBytesMax = responseBytesMax
    }

    /// How long a connection can be silent while a call without a time limit waits.
    private static let silenceMax: TimeAmount = .seconds(30)

    /// Succeeds with any response, whatever its status. Fails with an `HTTPCallError`.
    ///
    /// - Parameter proxy: an HTTP proxy that forwards the request, or opens a tunnel for an `https`
    ///   URL.
    package func send(
        _ call: HTTPCall, to url: EndpointURL, through proxy: HTTPProxy? = nil
    ) -> EventLoopFuture<HTTPCall.Response> {
        let promise = eventLoop.makePromise(of: HTTPCall.Response.self)
        let timeout = call.answerTimeout.map { TimeAmount($0) }
        let dialer = Dialer(
            eventLoop: eventLoop, security: security, silenceMax: timeout ?? Self.silenceMax)
        let bytesMax = responseBytesMax
        let head = Self.head(of: call, to: url, through: url.scheme == .http ? proxy : nil)
        dialer.connect(
            to: url, through: proxy, timeout: TimeAmount(call.connectTimeout)
        ).whenComplete { result in
            switch result {
            case .success(let channel):
                do {
                    let operations = channel.pipeline.syncOperations
                    try operations.addHTTPClientHandlers()
                    try operations.addHandler(
                        HTTPCallHandler(
                            url, head, form: call.form, bytesMax: bytesMax, timeout: timeout,
                            promise: promise))
                } catch {
                    promise.fail(HTTPCallError(url: url, problem: "\(error)"))
                    channel.close(promise: nil)
                }
            case .failure(let error):
                promise.fail(HTTPCallError(url: url, problem: DialError.text(of: error)))
            }
        }
        return promise.futureResult
    }

    private static func head(
        of call: HTTPCall, to url: EndpointURL, through proxy: HTTPProxy?
    ) -> HTTPRequestHead {
        var headers: HTTPHeaders = ["Connection": "close"]
        if let form = call.form {
            headers.add(name: "Content-Type", value: "application/x-www-form-urlencoded")
            headers.add(name: "Content-Length", value: "\(form.utf8.count)")
        }
        if let authorization = proxy?.authorization {
            headers.add(name: "Proxy-Authorization", value: authorization)
        }
        let target = proxy == nil ? call.target : "\(url)\(call.target)"
        return .outgoing(
            HTTPMethod(rawValue: call.method.rawValue), target, at: url, headers: headers)
    }
}

/// Why an HTTP call failed.
package struct HTTPCallError: Error, Equatable, CustomStringConvertible {
    /// nil if several URLs failed.
    package let url: EndpointURL?
    package let problem: String

    package init(url: EndpointURL?, problem: String) { (self.url, self.problem) = (url, problem) }

    package var description: String {
        guard let url else { return problem }
        return "\(url): \(problem)"
    }
}
