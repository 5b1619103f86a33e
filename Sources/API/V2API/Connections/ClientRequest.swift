internal import ClientPort
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1

/// A complete request.
struct ClientRequest {
    let head: RequestHead
    /// nil if there was none, or if it was dropped for its size.
    var body: ByteBuffer?
    var facts: HeadFacts
    /// The body was above the limit of its kind.
    var isBodyTooLarge = false
    /// The body was dropped, because the large requests of all connections had no room for it.
    var isBodyRefused = false
    /// Pays for a large body.
    var memory: Budget.Share?
    /// Set by the connection.
    var grant = CrossOrigins.Grant.none
    /// It has been handled before and had to wait.
    var isResumed = false
    /// The result of the check that it waited for.
    var checked: CheckedCredentials?

    init(head: RequestHead, facts: HeadFacts) { (self.head, self.facts) = (head, facts) }

    init(_ request: UsualRequest) {
        self.init(head: request.head, facts: request.facts)
        body = request.body
    }

    /// Whether a request for keys changes the store. Such requests of one connection may be under
    /// way at the same time.
    var isWrite: Bool {
        switch head.method {
        case .PUT, .DELETE: true
        case .POST: !mayBeForeign
        default: false
        }
    }

    /// Whether the request may be for a `ForeignAPI`.
    var mayBeForeign: Bool {
        head.method == .POST
            && !head.target.withUnsafeReadableBytes { ByteSearch.hasPrefix($0, "/v2/") }
    }

    var framing: AnswerFraming {
        AnswerFraming(
            isHead: head.method == .HEAD, isHTTP10: head.isHTTP10,
            keepsAlive: head.keepsAlive && !facts.isUpgrade, grant: grant)
    }
}
