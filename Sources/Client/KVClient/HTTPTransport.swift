internal import AsyncHTTPClient
internal import Foundation
internal import NIOCore
internal import NIOHTTP1
internal import NIOSSL

/// Sends requests through AsyncHTTPClient. It has no etcd logic and does not retry.
package final class HTTPTransport: Sendable {
    package typealias Observer = @Sendable (HTTPRequest) -> Void

    private let client: HTTPClient
    private let observer: Observer?

    /// - Parameters:
    ///   - tls: for URLs that begin with `https`.
    ///   - connectTimeout: for one connection.
    ///   - observer: is shown each request before it goes out.
    package init(
        tls: TLSFiles, connectTimeout: Duration, observer: Observer? = nil
    ) throws(TransportError) {
        var configuration = HTTPClient.Configuration()
        configuration.tlsConfiguration = try tls.load()
        configuration.httpVersion = .http1Only
        configuration.redirectConfiguration = .disallow
        configuration.timeout.connect = TimeAmount(bounded: connectTimeout)
        // The caller fails over to another member instead.
        configuration.connectionPool.retryConnectionEstablishment = false
        // Each watch holds a connection, and other requests must not wait for its end.
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 65_536
        // A server may close an older idle connection just as a write goes out on it.
        configuration.connectionPool.idleTimeout = .seconds(10)
        // AsyncHTTPClient has no other hook for socket options.
        configuration.http1_1ConnectionDebugInitializer = Keepalive.enable
        client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
        self.observer = observer
    }

    deinit { client.shutdown { _ in } }

    /// Sends a request and returns the response as soon as its headers arrive.
    ///
    /// - Parameter headerTimeout: the time limit for connecting and for the headers; nil for none.
    package func open(
        _ request: HTTPRequest, headerTimeout: Duration?
    ) async throws(TransportError) -> HTTPStream {
        observer?(request)
        guard Self.namesServer(request.url) else {
            throw TransportError(.invalidURL, "\(request.url) is no URL of a server")
        }
        var outgoing = HTTPClientRequest(url: request.url)
        outgoing.method = HTTPMethod(rawValue: request.method)
        outgoing.headers = HTTPHeaders(request.headers)
        outgoing.body = request.body.map { .bytes(ByteBuffer(bytes: $0)) }
        let deadline = headerTimeout.map { NIODeadline.now() + TimeAmount(bounded: $0) }
        do {
            let response = try await client.execute(outgoing, deadline: deadline ?? .distantFuture)
            return HTTPStream(response, of: self)
        } catch {
            throw TransportError(error)
        }
    }

    /// Sends a request and returns its whole response.
    package func send(
        _ request: HTTPRequest, headerTimeout: Duration?
    ) async throws(TransportError) -> HTTPAnswer {
        let stream = try await open(request, headerTimeout: headerTimeout)
        var body: [UInt8] = []
        while let chunk = try await stream.next() { body += chunk }
        return HTTPAnswer(status: stream.status, headers: stream.headers, body: body)
    }

    /// AsyncHTTPClient also accepts URLs of Unix sockets. A member list must not direct the client
    /// to one.
    private static func namesServer(_ text: String) -> Bool {
        guard let url = URL(string: text, encodingInvalidCharacters: false) else { return false }
        return ["http", "https"].contains(url.scheme?.lowercased()) && url.host?.isEmpty == false
            && url.user == nil && (1...65_535).contains(url.port ?? 80)
    }
}

extension TimeAmount {
    /// Caps the duration at a day, because a longer one could overflow a deadline.
    fileprivate init(bounded duration: Duration) { self.init(min(duration, .seconds(86_400))) }
}
