internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1

/// A response whose body is still arriving. Releasing it closes the connection.
///
/// `@unchecked Sendable`: one task at a time calls `next`.
package final class HTTPStream: @unchecked Sendable {
    package let status: Int
    package let headers: HTTPAnswerHeaders
    private var body: HTTPClientResponse.Body.AsyncIterator
    /// Keeps the pool alive, because its connections end with it.
    private let pool: ConnectionPool

    init(_ response: HTTPClientResponse, of pool: ConnectionPool) {
        status = Int(response.status.code)
        headers = HTTPAnswerHeaders(fields: response.headers)
        body = response.body.makeAsyncIterator()
        self.pool = pool
    }

    /// Returns the next bytes, or nil at the end of the body.
    package func next() async throws(TransportError) -> [UInt8]? {
        do {
            return try await body.next().map { Array(buffer: $0) }
        } catch {
            throw TransportError(error, afterHeaders: true)
        }
    }
}
