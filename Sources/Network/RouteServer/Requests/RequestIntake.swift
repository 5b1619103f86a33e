internal import ClientPort
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1

/// The input side of a connection: assembles requests from the decoder's parts.
///
/// It needs no channel, so tests need none either. A body above the limit is dropped, and the
/// request is marked.
enum RequestIntake: ~Copyable {
    /// Between requests.
    case idle
    case reading(ClientRequest)
    /// The rest of a body that is too large.
    case dropping(ClientRequest)
    /// After a fault. All further input is ignored.
    case ended

    enum Action {
        case wait
        /// The client sends its body only after `100 Continue`.
        case expectContinue
        case submit(ClientRequest)
        case refuse(RequestFault)
    }

    /// The limit for other bodies, which are small JSON documents or ignored.
    static let otherBodyBytesMax = 64 << 10
    /// A body up to this size is never dropped for want of memory.
    private static let smallBodyBytes = 4 << 10

    /// - Parameters:
    ///   - formBytesMax: the limit for a form.
    ///   - mountedBytesMax: the limit for a request of a `MountedAPI`, of any type.
    ///   - memory: pays for each body above `otherBodyBytesMax`. The connection pays for a
    ///     smaller one, which is dropped while `memory` is exceeded.
    mutating func received(
        _ part: HTTPServerRequestPart, formBytesMax: Int = RouteSettings.etcdFormBytesMax,
        mountedBytesMax: Int = 0, memory: Budget? = nil
    ) -> Action {
        switch consume self {
        case .idle:
            guard case .head(var head) = part else {
                preconditionFailure("the decoder gives a head first")
            }
            head.headers.trimValues()
            let facts = HeadFacts(head.headers)
            if let fault = facts.fault(version: head.version) {
                self = .ended
                return .refuse(fault)
            }
            self = .reading(ClientRequest(head: RequestHead(head), facts: facts))
            return facts.expectsContinue && head.version.minor >= 1 ? .expectContinue : .wait
        case .reading(var request):
            switch part {
            case .head: preconditionFailure("the decoder ends a request before the next")
            case .body(let bytes):
                var limit = request.facts.mediaType.isForm ? formBytesMax : Self.otherBodyBytesMax
                if request.mayBeMounted { limit = max(limit, mountedBytesMax) }
                let isKept = Self.add(bytes, to: &request, limit: limit, memory)
                self = isKept ? .reading(request) : .dropping(request)
                return .wait
            case .end:
                self = .idle
                return .submit(request)
            }
        case .dropping(let request):
            guard case .end = part else {
                self = .dropping(request)
                return .wait
            }
            self = .idle
            return .submit(request)
        case .ended:
            self = .ended
            return .wait
        }
    }

    /// Returns false if the body was dropped.
    private static func add(
        _ bytes: ByteBuffer, to request: inout ClientRequest, limit: Int, _ memory: Budget?
    ) -> Bool {
        let count = (request.body?.readableBytes ?? 0) + bytes.readableBytes
        guard count <= limit else {
            (request.body, request.memory, request.isBodyTooLarge) = (nil, nil, true)
            return false
        }
        if count > smallBodyBytes, let memory {
            if count > otherBodyBytesMax, request.memory == nil {
                request.memory = Budget.Share(of: memory)
            }
            guard request.memory?.cover(count) ?? !memory.isExceeded else {
                (request.body, request.memory, request.isBodyRefused) = (nil, nil, true)
                return false
            }
        }
        if request.body == nil {
            request.body = bytes
        } else {
            request.body?.writeImmutableBuffer(bytes)
        }
        return true
    }

    /// The decoder has failed.
    mutating func failed(_ fault: RequestFault) -> Action {
        switch consume self {
        case .ended:
            self = .ended
            return .wait
        default:
            self = .ended
            return .refuse(fault)
        }
    }

    /// See `ClientRequest.heldBytes`.
    var heldBytes: Int {
        switch self {
        case .reading(let request): request.heldBytes
        case .dropping(let request): request.heldBytes
        default: 0
        }
    }

    var isIdle: Bool {
        switch self {
        case .idle: true
        default: false
        }
    }
}
