internal import NIOCore
internal import NIOHTTP1

/// The answer to `GET /raft/stream/…`: a stream, or a refusal with its text.
enum StreamAnswer: ~Copyable {
    case awaited
    case streaming
    case refused(HTTPResponseHead, text: ByteBuffer)
    case over

    enum Action: Equatable {
        case wait
        /// The stream begins. The features are those of the answer's header.
        case open(PeerFeatures)
        case read(ByteBuffer)
        case fail(StreamDialError)
    }

    /// How much of a refusal's text is kept.
    private static var textBytesMax: Int { 1024 }

    mutating func received(_ part: HTTPClientResponsePart) -> Action {
        switch consume self {
        case .awaited:
            guard case .head(let head) = part else {
                preconditionFailure("the decoder sends a head first")
            }
            guard head.status == .ok else {
                self = .refused(head, text: ByteBuffer())
                return .wait
            }
            self = .streaming
            return .open(PeerFeatures(in: head.headers))
        case .streaming:
            guard case .body(let bytes) = part else {
                self = .over
                return .fail(.ended)
            }
            self = .streaming
            return .read(bytes)
        case .refused(let head, var text):
            if case .body(var bytes) = part {
                if text.readableBytes < Self.textBytesMax { text.writeBuffer(&bytes) }
                self = .refused(head, text: text)
                return .wait
            }
            self = .over
            return .fail(Self.fault(head, text))
        case .over:
            self = .over
            return .wait
        }
    }

    /// The connection is closed, or will be, because of `fault`.
    mutating func closed(_ fault: StreamDialError) -> Action {
        switch consume self {
        case .awaited:
            self = .over
            return .fail(fault)
        case .streaming:
            self = .over
            return .fail(fault)
        case .refused(let head, let text):
            self = .over
            return .fail(Self.fault(head, text))
        case .over:
            self = .over
            return .wait
        }
    }

    private static func fault(_ head: HTTPResponseHead, _ text: ByteBuffer) -> StreamDialError {
        let shown = String(buffer: text).prefix { !$0.isNewline }
        switch head.status.code {
        case 404: return .notRecognised(String(shown), PeerFeatures(in: head.headers))
        case 410: return .removed
        case 412: return .mismatch(String(shown))
        default: return .status(head.status.code, String(shown))
        }
    }
}
