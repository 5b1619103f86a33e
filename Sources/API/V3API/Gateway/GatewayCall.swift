internal import ClientPort
internal import DequeModule
internal import GRPCServer
internal import NIOCore
internal import RouteServer

/// One call of the gateway. It gives the requests to the method, and queues the answers that the
/// client cannot take yet.
final class GatewayCall: Call, MountedResponder {
    /// A message that is translated piece by piece.
    private struct QueuedMessage {
        let size: Int
        /// Whether the call holds a copy of the whole message.
        var isCopy = false
        let pieces: MessagePieces
    }

    /// The most bytes of answers that one turn of the event loop translates.
    private static let turnBytes = 256 << 10
    private static let turnRequestsMax = 64
    /// A request or a response up to this size is never refused. The connections limit their
    /// number.
    private static let smallBytes = 4 << 10
    /// An array's own memory.
    private static let requestOverhead = 64

    let metadata: CallMetadata
    let isEndless: Bool
    var mayCommit = false
    var presence = CallerPresence()
    private(set) var isOpen = true
    private(set) var isStallLimited = false
    var isReadingPaused = false {
        didSet { if oldValue, !isReadingPaused, requests != nil { response.requestTurn() } }
    }

    private let response: MountedResponse
    private var writer: AnswerWriter
    private var handler: (any CallHandler)?
    /// nil once the handler knows that no more follow.
    private var requests: ArraySlice<[UInt8]>?
    private var queue = Deque<QueuedMessage>()
    /// The status that follows the queue.
    private var status: CallStatus?
    /// The handler has to be told when the call is writable.
    private var wasUnwritable = false
    private let memory: Budget.Share
    /// The method may keep the requests for as long as the call is open.
    private var requestBytes = 0
    private var observation: CallObservation?
    private var copiedBytes = 0

    init(
        _ route: GatewayRoute, _ metadata: CallMetadata, _ response: MountedResponse,
        _ memory: Budget
    ) {
        (self.metadata, self.response) = (metadata, response)
        (writer, isEndless) = (AnswerWriter(route, response), route.traits.contains(.endless))
        self.memory = Budget.Share(of: memory)
    }

    func start(_ method: Method, requests: [[UInt8]]) throws(CallStatus) {
        requestBytes = requests.reduce(0) { $0 + $1.count + Self.requestOverhead }
        guard requestBytes <= Self.smallBytes || memory.cover(requestBytes) else {
            throw .tooManyRequests
        }
        response.responder = self
        switch method {
        case .unary(let run): (requests.first ?? []).withUnsafeBytes { run(self, $0) }
        case .streaming(let open):
            let handler = open(self)
            guard isOpen else { return handler.ended() }
            (self.handler, self.requests) = (handler, requests[...])
            deliverRequests()
        }
    }

    private func deliverRequests() {
        for _ in 0..<Self.turnRequestsMax {
            guard let handler, requests != nil, !isReadingPaused else { return }
            guard let request = requests?.popFirst() else {
                requests = nil
                return handler.requestsEnded()
            }
            request.withUnsafeBytes(handler.receive)
        }
        response.requestTurn()
    }

    // MARK: - Call

    var isWritable: Bool { queue.isEmpty && response.hasRoom }

    var isShortOfMemory: Bool { memory.budget.used > memory.budget.limit / 2 }

    private func updateCharge() {
        memory.resize(to: requestBytes + copiedBytes + writer.heldBytes)
    }

    func send(size: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
        guard isOpen else { return }
        // A write's response is never dropped, and a stream is held back by `isWritable`.
        if size > Self.smallBytes, !mayCommit, !writer.isStream, memory.budget.isExceeded {
            return finish(.tooManyRequests)
        }
        defer { updateCharge() }
        var message = ByteBuffer()
        message.writeWithUnsafeMutableBytes(minimumWritableBytes: size) { memory in
            fill(UnsafeMutableRawBufferPointer(rebasing: memory[..<size]))
            return size
        }
        guard queue.isEmpty, size <= Self.turnBytes else {
            copiedBytes += size
            return enqueue(
                QueuedMessage(size: size, isCopy: true) { piece, _ in
                    let count = min(message.readableBytes, Self.turnBytes)
                    piece = message.readSlice(length: count) ?? piece
                    return message.readableBytes > 0
                })
        }
        writer.beginTurn()
        writer.beginMessage(size: size)
        message.withUnsafeReadableBytes { writer.add($0, isShort: false) }
        endMessage()
    }

    func send(size: Int, pieces: @escaping MessagePieces) {
        if isOpen { enqueue(QueuedMessage(size: size, pieces: pieces)) }
    }

    func limitStall() { isStallLimited = !isWritable }

    private func enqueue(_ message: QueuedMessage) {
        queue.append(message)
        wasUnwritable = true
        response.requestTurn()
    }

    private func endMessage() {
        if !writer.endMessage() { response.cut() }
        if !isWritable { wasUnwritable = true }
    }

    func finish(_ status: CallStatus) {
        guard isOpen else { return }
        close()
        if queue.isEmpty { writer.finish(status) } else { self.status = status }
    }

    func observe(_ observation: CallObservation) { self.observation = observation }

    private func close() {
        observation.take()?.end()
        (isOpen, requests) = (false, nil)
        presence.callEnded()
        handler.take()?.ended()
    }

    // MARK: - MountedResponder

    func resume() {
        writer.beginTurn()
        translateQueue()
        updateCharge()
        guard queue.isEmpty else { return }
        if let status = status.take() { return writer.finish(status) }
        if isWritable { isStallLimited = false }
        if isWritable, exchange(&wasUnwritable, with: false) { handler?.becameWritable() }
        deliverRequests()
    }

    private func translateQueue() {
        let isShort = isShortOfMemory
        var (piece, budget) = (
            ByteBuffer(), isShort ? AnswerWriter.shortPieceBytes : Self.turnBytes
        )
        while let message = queue.first, response.hasRoom {
            guard budget > 0 else { return response.requestTurn() }
            if !writer.isWithinMessage { writer.beginMessage(size: message.size) }
            piece.clear()
            let hasMore = message.pieces(&piece, isShortOfMemory)
            budget -= piece.readableBytes + 1
            piece.withUnsafeReadableBytes { writer.add($0, isShort: isShort) }
            guard !hasMore else { continue }
            if queue.popFirst()?.isCopy == true { copiedBytes -= message.size }
            endMessage()
        }
    }

    func stop() {
        handler?.stop()
        if isEndless { finish(CallStatus(code: 14, message: "etcdserver: server stopped")) }
    }

    func inputEnded(_ engine: EngineAccess) { presence.inputEnded(engine) }

    func abandon() {
        (queue, status) = ([], nil)
        close()
    }
}
