internal import Addresses
internal import NIOCore

/// The state of one request: which endpoint it is sent to, and whether it may be sent again.
///
///     start ─▶ connecting ──connected──▶ sent ──answered──▶ answering ─▶ over
///                 │  ▲                    │                    │
///          failed │  └── next endpoint ◀──┤ lost, a read       │ lost
///                 ▼                       ▼ lost, a write      ▼
///              refused                 refused (502)          cut
///
/// A write is never repeated once any of it may have reached a member, because it may have been
/// applied. A read goes to the next endpoint, unless its body was too long to keep.
///
/// Until a connection exists, about `keptBytesMax` bytes of the body are buffered. Then reading
/// from the client pauses. This type uses no channel.
struct Exchange {
    enum Action: Equatable {
        /// - mayReuse: whether an idle connection may be used.
        case connect(EndpointURL, mayReuse: Bool)
        case refuse(Refusal)
        /// The client has received a part of the answer, so its connection must be closed.
        case cut
    }

    /// The next action, and the endpoint that failed, if any.
    struct Step: Equatable {
        var action: Action
        var failed: Refusal.Try?
    }

    private enum Phase {
        case idle
        case connecting(EndpointURL)
        case sent(EndpointURL, isReused: Bool)
        case answering
        case over
    }

    let method: String
    /// Whether the request may be sent twice: GET and HEAD.
    let isRepeatable: Bool
    private let keptBytesMax: Int
    private var phase = Phase.idle
    private var untried: ArraySlice<EndpointURL> = []
    private var tries: [Refusal.Try] = []

    private var kept: [ByteBuffer] = []
    private(set) var keptBytes = 0
    /// Whether `kept` contains the whole body received so far.
    private var isKeptWhole = true
    /// Whether the whole request was received.
    private(set) var hasEnded = false

    /// - Parameter isRange: the request is a read of v3, whose method is POST.
    init(method: String, keptBytesMax: Int, isRange: Bool = false) {
        self.method = method
        isRepeatable = method == "GET" || method == "HEAD" || isRange
        self.keptBytesMax = keptBytesMax
    }

    /// - Parameter otherwise: the answer if there are no candidates.
    mutating func start(_ candidates: [EndpointURL], otherwise: Refusal) -> Step {
        guard case .idle = phase else { preconditionFailure("a request is sent once") }
        guard !candidates.isEmpty else { return refuse(otherwise) }
        untried = candidates[...]
        return next()
    }

    /// Whether more of the body may be read from the client.
    var wantsInput: Bool {
        switch phase {
        case .idle, .connecting: keptBytes < keptBytesMax
        case .sent, .answering, .over: true
        }
    }

    var isAnswering: Bool {
        if case .answering = phase { return true }
        return false
    }

    // MARK: - The client

    /// Buffers a part of the body if necessary. Returns whether to forward it to the member.
    mutating func received(_ bytes: ByteBuffer) -> Bool {
        switch phase {
        case .idle, .connecting:
            keep(bytes)
            return false
        case .sent:
            if isRepeatable, isKeptWhole, keptBytes + bytes.readableBytes <= keptBytesMax {
                keep(bytes)
            } else {
                dropKept()
            }
            return true
        case .answering: return true
        case .over: return false
        }
    }

    /// Marks the request as complete. Returns whether to forward its end to the member.
    mutating func ended() -> Bool {
        hasEnded = true
        switch phase {
        case .sent, .answering: return true
        case .idle, .connecting, .over: return false
        }
    }

    private mutating func keep(_ bytes: ByteBuffer) {
        kept.append(bytes)
        keptBytes += bytes.readableBytes
    }

    private mutating func dropKept() {
        (kept, keptBytes, isKeptWhole) = ([], 0, false)
    }

    // MARK: - The member

    /// Called once the head was sent. Returns the buffered part of the body, to be sent next.
    mutating func connected(isReused: Bool) -> [ByteBuffer] {
        guard case .connecting(let url) = phase else {
            preconditionFailure("no connection was asked for")
        }
        phase = .sent(url, isReused: isReused)
        defer { if !isRepeatable || keptBytes > keptBytesMax { dropKept() } }
        return kept
    }

    mutating func connectFailed(_ problem: String) -> Step {
        guard case .connecting(let url) = phase else {
            preconditionFailure("no connection was asked for")
        }
        return failed(Refusal.Try(url: url, problem: problem))
    }

    /// Ends the request with an answer of the proxy.
    mutating func refuse(_ refusal: Refusal) -> Step {
        phase = .over
        dropKept()
        return Step(action: .refuse(refusal))
    }

    /// Called when the head of the answer arrives.
    mutating func answered() {
        guard case .sent = phase else { preconditionFailure("an answer follows a request") }
        phase = .answering
        dropKept()
    }

    /// Handles an answer which says that the member did not carry out the request. Returns nil if
    /// that answer has to be forwarded, because there is no other endpoint or the body was not
    /// kept.
    mutating func declined(_ problem: String) -> Step? {
        guard case .sent(let url, _) = phase, isRepeatable, isKeptWhole, !untried.isEmpty else {
            return nil
        }
        return failed(Refusal.Try(url: url, problem: problem))
    }

    /// Called if the connection ends, or is closed for a timeout, before the answer is complete.
    mutating func lost(_ problem: String) -> Step {
        switch phase {
        case .answering:
            phase = .over
            return Step(action: .cut)
        case .sent(let url, let isReused):
            let attempt = Refusal.Try(url: url, problem: problem)
            guard isRepeatable, isKeptWhole else {
                var step = refuse(.unanswered(method: method, attempt))
                // An idle connection may have been closed before the request arrived.
                if !isReused { step.failed = attempt }
                return step
            }
            guard isReused else { return failed(attempt) }
            phase = .connecting(url)
            return Step(action: .connect(url, mayReuse: false))
        case .idle, .connecting, .over:
            preconditionFailure("there was a connection")
        }
    }

    mutating func finish() { phase = .over }

    private mutating func failed(_ attempt: Refusal.Try) -> Step {
        tries.append(attempt)
        var step = next()
        step.failed = attempt
        return step
    }

    private mutating func next() -> Step {
        guard let url = untried.popFirst() else { return refuse(.allFailed(tries)) }
        phase = .connecting(url)
        return Step(action: .connect(url, mayReuse: true))
    }
}
