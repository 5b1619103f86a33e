internal import HTTPServer
internal import NIOCore

/// The output side of a connection: decides which requests may start, and whose answer is next.
///
/// Answers leave in the order of the requests. Consecutive writes may be under way together,
/// because the log keeps their order. All other requests start after the answers to all requests
/// before them. So a read sees the writes before it, and does not see the writes after it.
///
///     started:  | PUT answered, held | PUT under way |      the first is the next to be answered
///     waiting:  | GET | PUT |                               may not start yet
///
/// It needs no channel. After each call that changes something, the owner calls `next()` until it
/// returns `.wait`.
struct RequestOrder {
    /// An element of the queue.
    enum Arrival {
        case request(ClientRequest)
        case fault(RequestFault)
    }

    enum Action {
        case wait
        /// Handle it, and answer it under this number, now or later.
        case start(Arrival, number: UInt32)
        case sendContinue
        /// Everything has been answered. `lingers` if unread input may be under way.
        case close(lingers: Bool)
    }

    /// Where an answer goes.
    enum Placement: Equatable {
        /// To the client, at once. Call `sent()` afterwards.
        case now(AnswerFraming)
        /// Into memory. Give it to `hold(_:of:)`.
        case later(AnswerFraming)
        /// The request is not waiting any more.
        case gone
    }

    private struct Slot {
        let framing: AnswerFraming
        let isWrite: Bool
        var note = RequestNote()
        var held: ByteBuffer?
    }

    private enum Phase {
        case open
        /// No request starts, and the connection closes after the last answer.
        case ending(lingers: Bool)
        case closed
    }

    /// Reading pauses at this size of the waiting requests.
    private static let waitingBytesMax = 4 << 20

    private var started = CircularBuffer<Slot>(initialCapacity: 2)
    private var waiting = CircularBuffer<Arrival>(initialCapacity: 1)
    /// The number of the first in `started`.
    private(set) var firstNumber: UInt32
    private var phase = Phase.open
    private var isContinueOwed = false
    /// The client will send nothing more.
    private(set) var hasInputEnded = false
    private let inFlightMax: Int
    /// The last started request is not in the log yet, so no other may start.
    private var isHeld = false
    /// The memory of that request, and of those in `waiting`.
    private var (pausedBytes, waitingBytes) = (0, 0)

    /// - Parameters:
    ///   - firstNumber: requests are numbered from here, wrapping.
    ///   - inFlightMax: when there are so many requests, reading pauses.
    init(firstNumber: UInt32, inFlightMax: Int) {
        precondition(inFlightMax > 0, "a connection may have a request")
        self.firstNumber = firstNumber
        self.inFlightMax = inFlightMax
    }

    /// Whether more should be read from the client.
    var wantsInput: Bool {
        guard case .open = phase else { return isLingering }
        return started.count + waiting.count < inFlightMax && waitingBytes < Self.waitingBytesMax
    }

    private var isLingering: Bool {
        switch phase {
        case .open: false
        case .ending(let lingers): lingers
        case .closed: true
        }
    }

    /// Whether a request waits for its start.
    var hasWaiting: Bool { !waiting.isEmpty }

    /// The memory of the requests that wait for their start or to be handled again.
    var heldBytes: Int { pausedBytes + waitingBytes }

    /// Requests that have not been answered.
    var inFlightCount: Int { started.count + waiting.count }

    /// The number of the next request that starts.
    var nextNumber: UInt32 { firstNumber &+ UInt32(truncatingIfNeeded: started.count) }

    // MARK: - Requests

    mutating func submit(_ arrival: Arrival) {
        isContinueOwed = false
        guard case .open = phase else { return }
        if case .request(let request) = arrival { waitingBytes += request.heldBytes }
        waiting.append(arrival)
    }

    /// The last started request waits for something else than the log.
    mutating func hold(bytes: Int = 0) { (isHeld, pausedBytes) = (true, bytes) }

    /// It continues, or has been answered.
    mutating func release() { (isHeld, pausedBytes) = (false, 0) }

    mutating func expectContinue() { isContinueOwed = true }

    /// The client has closed its sending side.
    mutating func inputEnded() { hasInputEnded = true }

    /// Closes the connection after the answers to all started requests. Drops the others.
    mutating func end() {
        guard case .open = phase else { return }
        phase = .ending(lingers: false)
        dropWaiting()
    }

    private mutating func dropWaiting() {
        waiting.removeAll()
        waitingBytes = 0
    }

    mutating func next() -> Action {
        switch phase {
        case .closed: return .wait
        case .ending(let lingers):
            guard started.isEmpty else { return .wait }
            phase = .closed
            return .close(lingers: lingers)
        case .open: break
        }
        if let arrival = waiting.first {
            return canStart(arrival) ? start() : .wait
        }
        guard started.isEmpty else { return .wait }
        if hasInputEnded {
            phase = .closed
            return .close(lingers: false)
        }
        guard isContinueOwed else { return .wait }
        isContinueOwed = false
        return .sendContinue
    }

    private func canStart(_ arrival: Arrival) -> Bool {
        guard case .request(let request) = arrival else { return started.isEmpty }
        return canStart(isWrite: request.isWrite)
    }

    private func canStart(isWrite: Bool) -> Bool {
        guard !isHeld else { return false }
        guard let last = started.last else { return true }
        return isWrite && last.isWrite && started.count < inFlightMax
    }

    /// Starts a request at once and returns its number, or returns nil if it has to wait. Then call
    /// `submit`.
    mutating func startAtOnce(_ request: ClientRequest) -> UInt32? {
        guard case .open = phase, waiting.isEmpty else { return nil }
        let isWrite = request.isWrite
        guard canStart(isWrite: isWrite) else { return nil }
        isContinueOwed = false
        return append(request, isWrite: isWrite)
    }

    private mutating func append(_ request: ClientRequest, isWrite: Bool) -> UInt32 {
        let number = nextNumber
        let framing = request.framing
        started.append(Slot(framing: framing, isWrite: isWrite))
        if !framing.keepsAlive { end() }
        return number
    }

    private mutating func start() -> Action {
        let arrival = waiting.removeFirst()
        let number: UInt32
        switch arrival {
        case .request(let request):
            waitingBytes -= request.heldBytes
            number = append(request, isWrite: request.isWrite)
        case .fault(let fault):
            number = nextNumber
            var framing = AnswerFraming(keepsAlive: false)
            if case .unknownMethod(_, let isHTTP10, let grant) = fault {
                (framing.isHTTP10, framing.grant) = (isHTTP10, grant)
            }
            started.append(Slot(framing: framing, isWrite: false))
            dropWaiting()
            phase = .ending(lingers: true)
        }
        return .start(arrival, number: number)
    }

    // MARK: - Answers

    /// Notes the kind and the time of a request that has just started.
    mutating func note(_ note: RequestNote, of number: UInt32) {
        let position = Int(number &- firstNumber)
        guard position < started.count else { return }
        started.modify(started.index(started.startIndex, offsetBy: position)) { $0.note = note }
    }

    /// Returns the kind and the time of a request that waits for its answer.
    @inline(__always)
    func note(of number: UInt32) -> RequestNote {
        let position = Int(number &- firstNumber)
        return position < started.count ? started[offset: position].note : RequestNote()
    }

    func isWrite(_ number: UInt32) -> Bool {
        let position = Int(number &- firstNumber)
        return position < started.count && started[offset: position].isWrite
    }

    /// The numbers of the started writes that have no answer yet.
    var unansweredWrites: [UInt32] {
        started.enumerated().compactMap { position, slot in
            slot.isWrite && slot.held == nil ? firstNumber &+ UInt32(position) : nil
        }
    }

    @inline(__always)
    func placement(of number: UInt32) -> Placement { placementAndNote(of: number).placement }

    /// A call that is not inlined would copy the whole order.
    @inline(__always)
    func placementAndNote(of number: UInt32) -> (placement: Placement, note: RequestNote) {
        let position = Int(number &- firstNumber)
        guard position < started.count else { return (.gone, RequestNote()) }
        let slot = started[offset: position]
        guard slot.held == nil else { return (.gone, slot.note) }
        return (position == 0 ? .now(slot.framing) : .later(slot.framing), slot.note)
    }

    /// The answer to the first started request has been sent.
    mutating func sent() {
        precondition(!started.isEmpty, "an answered request was started")
        started.removeFirst()
        firstNumber &+= 1
    }

    mutating func hold(_ bytes: ByteBuffer, of number: UInt32) {
        let position = Int(number &- firstNumber)
        precondition(position > 0 && position < started.count, "the first one is not held")
        started[offset: position].held = bytes
    }

    /// Removes and returns the next answer, if it exists already.
    mutating func takeHeld() -> ByteBuffer? {
        guard let held = started.first?.held else { return nil }
        sent()
        return held
    }
}

extension CircularBuffer {
    fileprivate subscript(offset offset: Int) -> Element {
        get { self[index(startIndex, offsetBy: offset)] }
        set { self[index(startIndex, offsetBy: offset)] = newValue }
    }
}
