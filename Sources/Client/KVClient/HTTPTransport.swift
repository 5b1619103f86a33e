internal import AsyncHTTPClient
internal import Foundation
internal import NIOCore
internal import NIOHTTP1
package import NameLookup
internal import Synchronization

/// Sends requests through AsyncHTTPClient. It has no etcd logic. It repeats a request only
/// after a failed TLS handshake, if there is another way to verify the server or a new file.
package final class HTTPTransport: Sendable {
    package typealias Observer = @Sendable (HTTPRequest) -> Void

    private let pools: Mutex<PoolSelector>
    private let sockets: [SocketEndpoint]
    private let hosts: HostTable
    private let observer: Observer?

    /// - Parameters:
    ///   - tls: for URLs that begin with `https`.
    ///   - connectTimeout: for one connection.
    ///   - sockets: the only unix sockets that requests may go to.
    ///   - observer: is shown each request before it goes out.
    package init(
        tls: TLSFiles, connectTimeout: Duration, sockets: [SocketEndpoint] = [],
        hosts: HostTable = NameLookup.hosts, observer: Observer? = nil
    ) throws(TransportError) {
        let timeout = TimeAmount(bounded: connectTimeout)
        pools = Mutex(PoolSelector(try LoadedCertificates(tls), connectTimeout: timeout))
        (self.sockets, self.hosts, self.observer) = (sockets, hosts, observer)
    }

    /// Sends a request and returns the response as soon as its headers arrive.
    ///
    /// - Parameter headerTimeout: the time limit for connecting and for the headers; nil for none.
    package func open(
        _ request: HTTPRequest, headerTimeout: Duration?
    ) async throws(TransportError) -> HTTPStream {
        observer?(request)
        let socket = sockets.first { $0.target(of: request.url) != nil }
        let socketURL = socket?.libraryURL(of: request.url)
        let url = Self.server(request.url)
        guard url != nil || socketURL != nil else {
            throw TransportError(.invalidURL, "\(request.url) is not a server URL")
        }
        var outgoing = HTTPClientRequest(url: socketURL ?? request.url)
        outgoing.method = HTTPMethod(rawValue: request.method)
        outgoing.headers = HTTPHeaders(request.headers)
        if socketURL != nil { outgoing.headers.add(name: "Host", value: "localhost") }
        outgoing.body = request.body.map { .bytes(ByteBuffer(bytes: $0)) }
        let deadline = headerTimeout.map { NIODeadline.now() + TimeAmount(bounded: $0) }
        let isHTTPS = url?.scheme?.lowercased() == "https"
        let host = isHTTPS ? url?.host.map(ServerName.host) : socket?.serverName
        var pool = pools.withLock { $0.pool(for: host) }
        // New files may need one more attempt, and a pinned certificate in them another.
        var attemptsLeft = 3
        while true {
            do {
                let server = socketURL == nil ? url : nil
                return try await send(
                    outgoing, to: server, in: pool, by: deadline ?? .distantFuture)
            } catch var error {
                guard let host else { throw error }
                attemptsLeft -= 1
                let next = self.pool(for: host, after: error, in: pool)
                if error.tlsProblem == .untrusted {
                    error.description += pools.withLock { $0.trustText }
                }
                guard error.kind == .handshake, next !== pool, attemptsLeft > 0 else { throw error }
                pool = next
            }
        }
    }

    private func send(
        _ request: HTTPClientRequest, to url: URL?, in pool: ConnectionPool,
        by deadline: NIODeadline
    ) async throws(TransportError) -> HTTPStream {
        func send(in pool: ConnectionPool) async throws(TransportError) -> HTTPStream {
            let start = ContinuousClock.now
            do {
                return HTTPStream(
                    try await pool.client.execute(request, deadline: deadline), of: pool)
            } catch {
                throw TransportError(error, elapsed: .now - start)
            }
        }
        let port = url?.port ?? (url?.scheme?.lowercased() == "https" ? 443 : 80)
        guard let host = url?.host, let server = HostRoutes.Server(named: host, port: port) else {
            return try await send(in: pool)
        }
        return try await pool.routes.withPool(of: server, by: deadline, hosts, send: send)
    }

    /// Returns the pool for the next attempt, which is `failed` unless another one may succeed.
    private func pool(
        for host: ServerName, after error: TransportError, in failed: ConnectionPool
    ) -> ConnectionPool {
        // In TLS 1.3, a server's refusal of the client's certificate can look like a lost
        // connection.
        guard [.handshake, .lost].contains(error.kind) else { return failed }
        let new = pools.withLock { $0.certificates }.changed()
        return pools.withLock { pools in
            if let new, new != pools.certificates { pools.replace(new) }
            if error.tlsProblem == .untrusted { pools.noteUntrusted(host, by: failed) }
            return pools.pool(for: host)
        }
    }

    /// Moves the URLs whose hosts have no address yet to the end, unless the first soon has one.
    package func resolvedFirst(_ urls: [String]) async -> [String] {
        func hasAddress(_ url: String) -> Bool? {
            guard let host = Self.server(url)?.host, HostRoutes.Server(named: host, port: 0) != nil
            else { return true }
            return hosts.poll(host).map { (try? $0.get()) != nil }
        }
        guard urls.count > 1, hasAddress(urls[0]) != true else { return urls }
        var found = urls.map(hasAddress)
        for step in 0..<200 where found[0] != true && found.contains(nil) {
            // A healthy name server keeps the given order.
            if step >= 20, found.contains(true) { break }
            try? await Task.sleep(for: .milliseconds(5))
            found = urls.map(hasAddress)
        }
        guard found[0] != true else { return urls }
        return zip(urls, found).sorted { $0.1 == true && $1.1 != true }.map(\.0)
    }

    /// Sends a request and returns its whole response.
    ///
    /// - Parameter headerTimeout: also limits each pause in the body.
    package func send(
        _ request: HTTPRequest, headerTimeout: Duration?
    ) async throws(TransportError) -> HTTPAnswer {
        try await open(request, headerTimeout: headerTimeout).answer(within: headerTimeout)
    }

    /// AsyncHTTPClient also accepts URLs of Unix sockets. A member list must not direct the client
    /// to one.
    static func server(_ text: String) -> URL? {
        guard let url = URL(string: text, encodingInvalidCharacters: false),
            ["http", "https"].contains(url.scheme?.lowercased()), url.host?.isEmpty == false,
            url.user == nil, (1...65_535).contains(url.port ?? 80)
        else { return nil }
        return url
    }
}

extension TimeAmount {
    /// Caps the duration at a day, because a longer one could overflow a deadline.
    init(bounded duration: Duration) { self.init(min(duration, .seconds(86_400))) }
}
