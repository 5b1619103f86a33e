internal import Cluster
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1
internal import RaftModel

/// The state machine of one accepted connection of the peer port.
///
/// Checks are in the order of etcd 2.3, with its status codes and texts
/// (`reference/peer-protocol.md` §3). A connection serves several requests, one after the other. A
/// stream is the last one.
///
/// A message of megabytes takes tens of milliseconds to decode. Another thread does that, so that
/// the event loop continues, and the connection waits for it.
enum PeerServerConnection: ~Copyable {
    case idle
    /// The request's head has been read, and its plan is made.
    case reading(Request, body: ByteBuffer)
    /// Another thread decodes the message.
    case decoding(Request)
    case streaming
    case closed

    struct Rules {
        let local: MemberID
        let cluster: ClusterID
        var compatibility: PeerCompatibility
        var features: PeerFeatures
        let bodyBytesMax: Int
        /// Longer bodies are decoded on another thread.
        let promptBodyBytesMax: Int

        var isBesideEtcd3: Bool { compatibility.local != .served }
    }

    struct Request {
        var plan: Plan
        var isHead: Bool
        var keepsAlive: Bool
    }

    /// The handling of a request, chosen from its head.
    enum Plan {
        case message(PeerCaller)
        case snapshot(SnapshotRequest)
        /// Asks how much of the snapshot with this identity has been received.
        case snapshotOffset(String)
        case stream(StreamRequest)
        case probing(wantsStatus: Bool)
        case members
        case version
        case traffic
        case etcd(EtcdCall)
        case refuse(PeerResponse)
        /// Refuses a stream to a member that is unknown here.
        case refuseUnknown(PeerCaller, PeerResponse)

        var carriesMessages: Bool {
            switch self {
            case .message, .snapshot, .stream, .refuseUnknown: true
            default: false
            }
        }
    }

    struct StreamRequest: Equatable {
        var kind: StreamKind
        var peer: MemberID
        var caller: PeerCaller
        var response: PeerResponse
    }

    struct SnapshotRequest: Equatable {
        var bodyBytes: Int
        var identity: String
        var offset: Int
        /// The message has the v2 store, and the file is a database of unknown size.
        var isOfEtcd3 = false
    }

    struct Answer: Equatable {
        var response: PeerResponse
        var omitsBody = false
        var closes = false

        init(response: PeerResponse, omitsBody: Bool = false, closes: Bool = false) {
            (self.response, self.omitsBody, self.closes) = (response, omitsBody, closes)
        }

        init(to request: Request) {
            self.init(
                response: PeerResponse(.ok), omitsBody: request.isHead,
                closes: !request.keepsAlive)
        }
    }

    enum Action: Equatable {
        case wait
        case answer(Answer)
        /// Release the received part of the body (`answeredLast`), and answer.
        case refuseBody(Answer)
        /// Decode the body on another thread, then call `decoded`.
        case decode(ByteBuffer)
        /// Answer, and deliver the message.
        case deliver(Message, PeerCaller, Answer)
        /// Write more of a snapshot.
        case receiveSnapshot(ByteBuffer, SnapshotRequest)
        /// Install the complete snapshot, and answer with the result.
        case endSnapshot
        /// Answer, and use the connection as the peer's stream from then on.
        case open(StreamRequest)
        /// Answer, and prepare to send messages to the unknown member by POST.
        case refuseUnknown(PeerCaller, Answer)
        /// Fill the answer's body with the member's present state.
        case answerProbe(Answer, wantsStatus: Bool)
        case answerMembers(Answer)
        case answerVersion(Answer)
        case answerTraffic(Answer)
        /// Ask the delegate, and answer when it has.
        case serve(EtcdCall, Answer)
        case answerSnapshotOffset(Answer, identity: String)
    }

    /// - Parameters:
    ///   - standing: looks an id up in this member's log.
    ///   - historyRefusal: returns why the sender of these headers is kept out, or nil.
    mutating func received(
        _ part: HTTPServerRequestPart, _ rules: Rules, standing: (MemberID) -> PeerStanding,
        historyRefusal: (HTTPHeaders) -> String? = { _ in nil }
    ) -> Action {
        switch consume self {
        case .idle:
            guard case .head(var head) = part else {
                preconditionFailure("the decoder sends a head first")
            }
            head.headers.trimValues()
            var plan = Self.plan(head, rules, standing)
            if plan.carriesMessages, let text = historyRefusal(head.headers) {
                plan = .refuse(Self.withVersion(.error(.preconditionFailed, text), rules))
            }
            if let refusal = Self.refusal(ofBody: head, plan, rules) {
                self = .closed
                return .answer(Answer(response: refusal, closes: true))
            }
            let request = Request(
                plan: plan, isHead: head.method == .HEAD,
                keepsAlive: head.isKeepAlive && !Self.changesProtocol(head))
            self = .reading(request, body: ByteBuffer())
            return .wait
        case .reading(let request, var body):
            switch part {
            case .head: preconditionFailure("the decoder sends an end before the next head")
            case .body(let bytes):
                if case .snapshot(let snapshot) = request.plan {
                    self = .reading(request, body: body)
                    return .receiveSnapshot(bytes, snapshot)
                }
                var bytes = bytes
                guard body.readableBytes + bytes.readableBytes <= rules.bodyBytesMax else {
                    self = .reading(request, body: body)
                    return .refuseBody(Answer(response: .tooLong(rules), closes: true))
                }
                switch request.plan {
                case .message, .etcd: body.writeBuffer(&bytes)
                default: break
                }
                self = .reading(request, body: body)
                return .wait
            case .end:
                self = .closed
                return finish(request, body, rules, standing)
            }
        case .decoding(var request):  // peers do not pipeline: this is the last request
            request.keepsAlive = false
            self = .decoding(request)
            return .wait
        case .streaming:  // a stream's caller has nothing to send
            self = .streaming
            return .wait
        case .closed:  // drops late bytes after a refusal
            self = .closed
            return .wait
        }
    }

    /// Whether the caller may send another protocol than HTTP next.
    private static func changesProtocol(_ head: HTTPRequestHead) -> Bool {
        head.method == .CONNECT || head.headers.contains(name: "Upgrade")
    }

    /// Returns a refusal if the body is not worth reading: it is too long, or comes in chunks.
    /// Peers send chunks only for a snapshot of etcd 3.
    private static func refusal(
        ofBody head: HTTPRequestHead, _ plan: Plan, _ rules: Rules
    ) -> PeerResponse? {
        if case .snapshot(let request) = plan, request.isOfEtcd3 { return nil }
        if head.headers.contains(name: "Transfer-Encoding") {
            guard case .refuse(let response) = plan else {
                return .error(.lengthRequired, "Content-Length is missing")
            }
            return response
        }
        let length = head.headers.first(name: "Content-Length").flatMap { Int($0) } ?? 0
        if case .etcd = plan, length > EtcdCall.bodyBytesMax {
            return .error(.payloadTooLarge, "request body is too long")
        }
        guard case .message = plan, length > rules.bodyBytesMax else { return nil }
        return .tooLong(rules)
    }

    /// Handles input that is not valid HTTP.
    mutating func failed() -> Action {
        self = .closed
        return .answer(Answer(response: .error(.badRequest, "400 Bad Request"), closes: true))
    }

    /// Takes the result of a `decode` action. `message` is nil if the body is invalid.
    mutating func decoded(
        _ message: Message?, _ rules: Rules, standing: (MemberID) -> PeerStanding
    ) -> Action {
        switch consume self {
        case .decoding(let request):
            self = request.keepsAlive ? .idle : .closed
            guard case .message(let caller) = request.plan else {
                preconditionFailure("only messages are decoded")
            }
            return Self.answer(message, from: caller, Answer(to: request), rules, standing)
        case .closed:
            self = .closed
            return .wait
        default: preconditionFailure("only a close can come between `decode` and `decoded`")
        }
    }

    /// The connection ends with the answer that is sent now. Returns the received part of a body.
    mutating func answeredLast() -> ByteBuffer? {
        switch consume self {
        case .reading(_, let body):
            self = .closed
            return body
        default:
            self = .closed
            return nil
        }
    }

    /// Whether a connection without traffic may be closed.
    var mayTimeOut: Bool {
        switch self {
        case .streaming: false
        case .decoding: false
        default: true
        }
    }

    private mutating func finish(
        _ request: Request, _ body: ByteBuffer, _ rules: Rules,
        _ standing: (MemberID) -> PeerStanding
    ) -> Action {
        var answer = Answer(to: request)
        if case .stream(let stream) = request.plan {
            self = .streaming
            return .open(stream)
        }
        if case .message = request.plan, body.readableBytes > rules.promptBodyBytesMax {
            self = .decoding(request)
            return .decode(body)
        }
        self = request.keepsAlive ? .idle : .closed
        switch request.plan {
        case .message(let caller):
            return Self.answer(Self.decode(body), from: caller, answer, rules, standing)
        case .snapshot:
            self = .closed
            return .endSnapshot
        case .probing(let wantsStatus):
            return .answerProbe(answer, wantsStatus: wantsStatus)
        case .members: return .answerMembers(answer)
        case .version: return .answerVersion(answer)
        case .traffic: return .answerTraffic(answer)
        case .etcd(var call):
            call.body = Array(body.readableBytesView)
            return .serve(call, answer)
        case .snapshotOffset(let identity):
            return .answerSnapshotOffset(answer, identity: identity)
        case .refuse(let response):
            answer.response = response
            return .answer(answer)
        case .refuseUnknown(let caller, let response):
            answer.response = response
            return .refuseUnknown(caller, answer)
        case .stream: preconditionFailure("streams were opened above")
        }
    }
}

extension PeerResponse {
    fileprivate static func tooLong(_ rules: PeerServerConnection.Rules) -> PeerResponse {
        .error(.payloadTooLarge, "request body is longer than \(rules.bodyBytesMax) bytes")
    }
}
