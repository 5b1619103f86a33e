package import ClientPort
package import NIOCore
package import NIOHTTP1

/// An API beside the `RootAPI`. It gets the POST requests for its paths, after the checks of
/// `--cors` and `--host-whitelist`.
package protocol MountedAPI: Sendable {
    /// The beginnings of its paths, such as `/v3/`.
    var pathPrefixes: [String] { get }
    /// A larger request body is dropped while it arrives.
    var bodyBytesMax: Int { get }

    /// Called on `loop` before its first request.
    func makeRoutes(on loop: ClientLoop) -> any MountedRoutes
}

/// The part of a `MountedAPI` that belongs to one event loop.
package protocol MountedRoutes: AnyObject {
    /// Answers a request, now or later. The connection starts no other request until then.
    func serve(_ request: MountedRequest, _ response: MountedResponse)
}

/// A complete POST request for a `MountedAPI`.
package struct MountedRequest {
    /// The part of the path after the prefix, without the query.
    package var path: String
    package var headers: HTTPHeaders
    /// nil if the body was too large.
    package var body: ByteBuffer?
    /// Whether the body was dropped for want of memory.
    package var isBodyRefused: Bool
    /// The caller's own connection, if it has TLS. nil behind a proxy.
    package var secureChannel: (any Channel)?
    /// See `Channel.callerAddress`.
    package var address: String
}

/// The source of a response that is not complete at once.
package protocol MountedResponder: AnyObject {
    /// Whether the response may wait for events without end. A client that closes its sending side
    /// has then hung up, and a client that reads nothing is not cut.
    var isEndless: Bool { get }
    /// Whether such a client is cut nevertheless, because the response holds much memory.
    var isStallLimited: Bool { get }

    /// Follows `MountedResponse.requestTurn`, and a response that has room again.
    func resume()
    /// The server stops.
    func stop()
    /// The client has closed its sending side, and the response is not endless.
    func inputEnded(_ engine: EngineAccess)
    /// The connection has closed before the end of the response.
    func abandon()
}
