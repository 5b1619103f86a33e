internal import ClientPort
package import HTTPServer
package import NIOCore
internal import NIOHTTP1

/// A complete request.
package struct ClientRequest {
    package let head: RequestHead
    /// nil if there was none, or if it was dropped for its size.
    package var body: ByteBuffer?
    package var facts: HeadFacts
    /// The body was above the limit of its kind.
    package var isBodyTooLarge = false
    /// The body was dropped, because the large requests of all connections had no room for it.
    package var isBodyRefused = false
    /// Pays for a large body.
    var memory: Budget.Share?
    /// Set by the connection.
    var grant = CrossOrigins.Grant.none
    /// It came on a stream of HTTP/2.
    package var isHTTP2 = false
    /// It has been handled before and had to wait.
    package var isResumed = false
    /// The result of the check that it waited for.
    package var checked: CheckedCredentials?

    init(head: RequestHead, facts: HeadFacts) { (self.head, self.facts) = (head, facts) }

    init(_ request: UsualRequest) {
        self.init(head: request.head, facts: request.facts)
        body = request.body
    }

    /// Whether a request for keys changes the store. Such requests of one connection may be under
    /// way at the same time.
    package var isWrite: Bool {
        switch head.method {
        case .PUT, .DELETE: true
        case .POST: !mayBeMounted
        default: false
        }
    }

    /// Whether the target is surely the root API's, which spares most requests a second parse.
    var isForRoot: Bool { head.target.withUnsafeReadableBytes { ByteSearch.hasPrefix($0, "/v2/") } }

    /// Whether the request may be one that a `MountedAPI` serves.
    var mayBeMounted: Bool { head.method == .POST && !isForRoot }

    /// The memory that the request holds, apart from a body that `memory` pays for.
    package var heldBytes: Int { head.bytesCount + (memory == nil ? body?.capacity ?? 0 : 0) }

    package var framing: AnswerFraming {
        AnswerFraming(
            isHead: head.method == .HEAD, isHTTP10: head.isHTTP10, isHTTP2: isHTTP2,
            keepsAlive: head.keepsAlive && !facts.isUpgrade && head.method != .CONNECT && !isHTTP2,
            grant: grant)
    }
}

/// The result of checking the credentials of a request.
package struct CheckedCredentials: Sendable {
    /// The stored hash they were checked against; nil if there was no such user.
    package var hash: [UInt8]?
    package var isRight: Bool

    package init(hash: [UInt8]?, isRight: Bool) { (self.hash, self.isRight) = (hash, isRight) }
}
