internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix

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

    /// Returns the next bytes, or nil at the end of the body. Throws if none come in time, and
    /// then closes the connection.
    ///
    /// - Parameter isAlive: is asked each time that `limit` has passed. The wait goes on if it
    ///   returns true.
    package func next(
        within limit: Duration, orWhile isAlive: @escaping @Sendable () async -> Bool = { false }
    ) async throws(TransportError) -> [UInt8]? {
        let first = await withTaskGroup(of: Result<[UInt8]?, TransportError>.self) { group in
            group.addTask {
                do throws(TransportError) { return .success(try await self.next()) } catch {
                    return .failure(error)
                }
            }
            group.addTask {
                repeat { await Self.sleep(limit) } while await Self.goesOn(isAlive)
                return .failure(TransportError(.timedOut, "the answer has stalled"))
            }
            defer { group.cancelAll() }
            return await group.next()
        }
        guard let first, !Task.isCancelled else { throw TransportError(.cancelled, "cancelled") }
        return try first.get()
    }

    /// Reads the rest of the response.
    ///
    /// - Parameter limit: as for `next(within:orWhile:)`; nil to wait indefinitely.
    package func answer(
        within limit: Duration?, orWhile isAlive: @escaping @Sendable () async -> Bool = { false }
    ) async throws(TransportError) -> HTTPAnswer {
        var answer = HTTPAnswer(status: status, headers: headers, body: [])
        while true {
            let chunk =
                if let limit { try await next(within: limit, orWhile: isAlive) } else {
                    try await next()
                }
            guard let chunk else { return answer }
            answer.body += chunk
        }
    }

    private static func goesOn(_ isAlive: @Sendable () async -> Bool) async -> Bool {
        Task.isCancelled ? false : await isAlive()
    }

    /// A cancelled `Task.sleep` keeps its memory until its deadline, and this runs for each chunk.
    private static func sleep(_ time: Duration) async {
        let timer = MultiThreadedEventLoopGroup.singleton.any()
            .scheduleTask(in: TimeAmount(bounded: time)) {}
        await withTaskCancellationHandler {
            _ = try? await timer.futureResult.get()
        } onCancel: {
            timer.cancel()
        }
    }
}
