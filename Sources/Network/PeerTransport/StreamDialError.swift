internal import NIOCore
internal import RaftModel

/// Why a stream from a peer, or a POST to it, failed.
enum StreamDialError: Error, Equatable, CustomStringConvertible {
    /// TCP or TLS failed.
    case connection(String)
    /// 404: the peer does not know this member yet. The features are the peer's.
    case notRecognised(String, PeerFeatures)
    /// 410.
    case removed
    /// 412: another cluster, another member, or a version that it cannot talk to.
    case mismatch(String)
    /// See `HistoryClaim`.
    case otherHistory
    case status(UInt, String)
    /// The peer ended the stream.
    case ended
    /// The connection was closed without the stream's end: the peer was killed, or a device between
    /// closed it.
    case cut
    /// Nothing was received for this time.
    case silent(TimeAmount)
    case faulty(StreamError)
    case notHTTP(String)

    var description: String {
        switch self {
        case .connection(let problem): problem
        case .notRecognised(let text, _): "404 \(text)"
        case .removed: "410: this member was removed from the cluster"
        case .mismatch(let text): "412 \(text)"
        case .otherHistory: "it has another history"
        case .status(let code, let text): "it answered \(code) \(text)"
        case .ended: "it ended the stream"
        case .cut: "the connection ended in the middle of it"
        case .silent(let time): "nothing came from it for \(time.nanoseconds / 1_000_000) ms"
        case .faulty(let fault): "\(fault)"
        case .notHTTP(let problem): "it does not speak HTTP: \(problem)"
        }
    }
}
