internal import ClientPort
internal import NIOCore
internal import Platform

/// A call on one HTTP/2 stream. It is open until its status is set, and its stream lives on until
/// the client has taken the messages before that status.
final class ServerCall: Call, TurnTaker {
    private enum Reader {
        /// The one request has not arrived.
        case unary((any Call, UnsafeRawBufferPointer) -> Void)
        case streaming(any CallHandler)
        case none
    }

    /// With this much unsent, the call is not writable until all of it is sent.
    private static var unsentBytesMax: Int { 128 << 10 }

    let id: Int32
    let metadata: CallMetadata
    /// In monotonic nanoseconds; `.max` for none.
    let deadline: Int64
    /// The position in the session's list.
    var index = 0
    var mayCommit = false
    private var isStallLimited = false
    var presence = CallerPresence()
    private(set) var isOpen = true
    private(set) var isWritable = true
    var isReadingPaused = false {
        didSet { if oldValue, !isReadingPaused { scheduleResume() } }
    }

    /// nil after the stream has closed.
    private var session: GRPCSession?
    /// nil after the call has ended.
    private var counter: CallCounter?
    private var observation: CallObservation?
    /// When the server read the headers, in monotonic nanoseconds.
    private let startedAt: Int64
    private var chargedBytes = 0
    /// The largest request message. The method may keep it for as long as the call is open.
    private var requestBytes = 0
    private var isResumeScheduled = false

    private let isGzip: Bool
    private var reader = Reader.none
    private var isStreaming = false
    /// An incomplete message, and the messages that came during a pause; never empty.
    private var unread: ByteBuffer?
    /// Received bytes for which the client's window has not been opened again.
    private var uncreditedBytes = 0
    private var isEndOfInputPending = false
    /// Since when the server has waited for the rest of a message.
    private var incompleteSince: Int64?

    private var queue = SendQueue()
    private var response = ResponseFlow.unstarted
    private var status: CallStatus?
    private var sentInRound = 0
    /// The first check since the client last took bytes of a complete response.
    private var stalledSince: Int64?

    init(
        _ id: Int32, _ session: GRPCSession, _ metadata: CallMetadata, deadline: Int64, isGzip: Bool
    ) {
        (self.id, self.session, self.metadata) = (id, session, metadata)
        (self.deadline, self.isGzip, startedAt) = (deadline, isGzip, session.now)
    }

    func start(_ entry: MethodTable.Entry) {
        counter = entry.counter
        counter?.countStart()
        updateCharge()
        switch entry.method {
        case .unary(let body): (reader, incompleteSince) = (.unary(body), session?.now)
        case .streaming(let makeHandler):
            isStreaming = true
            session?.events.willHandleRequest()
            let handler = makeHandler(self)
            if isOpen { reader = .streaming(handler) } else { handler.ended() }
        }
    }

    private var handler: (any CallHandler)? {
        if case .streaming(let handler) = reader { handler } else { nil }
    }

    var isShortOfMemory: Bool { session?.isShortOfMemory ?? true }

    private func updateCharge() {
        var bytes = CallMemory.callBytes + queue.heldBytes + (unread?.capacity ?? 0)
        bytes += metadata.token?.utf8.count ?? 0
        // The engine limits the bytes of the writes that wait for it.
        if status == nil, isStreaming || !mayCommit { bytes += requestBytes }
        session?.charge(bytes - chargedBytes)
        chargedBytes = bytes
    }

    // MARK: - Requests

    private var isReading: Bool {
        if case .none = reader { false } else { true }
    }

    func receive(_ bytes: UnsafeRawBufferPointer) {
        guard isReading, let session else { return }
        uncreditedBytes += bytes.count
        if unread == nil {
            let used = deliverMessages(in: bytes, session)
            guard isReading else { return }
            if used < bytes.count {
                unread = session.memory.takeBuffer()
                unread?.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[used...]))
            }
        } else {
            unread?.writeBytes(bytes)
            deliverUnread(session)
        }
        didRead(session)
    }

    func endInput() {
        guard isReading else { return }
        isEndOfInputPending = true
        // `resume` reads the messages that came before.
        if !isResumeScheduled { deliverEndOfInput() }
    }

    /// Returns the number of bytes used.
    private func deliverMessages(in bytes: UnsafeRawBufferPointer, _ session: GRPCSession) -> Int {
        let bytesMax = session.settings.messageBytesMax
        var used = 0
        do throws(CallStatus) {
            while isReading, !isReadingPaused {
                let rest = UnsafeRawBufferPointer(rebasing: bytes[used...])
                guard let frame = try MessageFrame(rest, bytesMax: bytesMax) else { break }
                used += frame.size
                incompleteSince = nil
                session.events.willHandleRequest()
                try frame.withMessage(isGzip: isGzip, bytesMax: bytesMax, deliver)
            }
        } catch {
            session.events.refused("a message of a gRPC call", error.message)
            finish(error)
        }
        return used
    }

    private func deliver(_ message: UnsafeRawBufferPointer) {
        counter?.countReceived(bytes: message.count)
        requestBytes = max(requestBytes, message.count)
        switch reader {
        case .unary(let body):
            reader = .none
            body(self, message)
            if isOpen, !mayCommit { updateCharge() }
        case .streaming(let handler): handler.receive(message)
        case .none: break
        }
    }

    private func deliverUnread(_ session: GRPCSession) {
        guard var buffer = unread.take() else { return }
        buffer.readWithUnsafeReadableBytes { deliverMessages(in: $0, session) }
        guard isReading, buffer.readableBytes > 0 else {
            return session.memory.recycle(consume buffer)
        }
        if buffer.readerIndex > buffer.readableBytes { buffer.discardReadBytes() }
        unread = buffer
    }

    private func didRead(_ session: GRPCSession) {
        guard self.session != nil else { return }
        updateCharge()
        guard isReading else { return }
        if unread != nil {
            guard !session.isExhausted else {
                session.events.refused(GRPCSession.exhaustion, "")
                return finish(isStreaming ? .streamOverloaded : .tooManyRequests)
            }
            incompleteSince = isReadingPaused ? nil : incompleteSince ?? session.now
        }
        guard !isReadingPaused, uncreditedBytes > 0 else { return }
        session.http2?.credit(id, uncreditedBytes)
        uncreditedBytes = 0
        session.announceOutput()
    }

    private func deliverEndOfInput() {
        guard isEndOfInputPending, isReading, !isReadingPaused else { return }
        isEndOfInputPending = false
        guard unread == nil, let handler else {
            return finish(.malformed("the request ended without a complete message"))
        }
        handler.requestsEnded()
    }

    // MARK: - Responses

    func send(size: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
        guard let session = admit(size: size) else { return }
        queue.append(size: size, session.memory, fill)
        if queue.bytesCount >= Self.unsentBytesMax || session.isExhausted { isWritable = false }
        didQueue(session)
    }

    func send(size: Int, pieces: @escaping MessagePieces) {
        guard let session = admit(size: size) else { return }
        queue.append(size: size, session.memory, pieces: pieces)
        isWritable = false
        didQueue(session)
    }

    func limitStall() { isStallLimited = !queue.isEmpty }

    /// Returns nil if the message is not to be sent.
    private func admit(size: Int) -> GRPCSession? {
        guard isOpen, let session else { return nil }
        guard size <= Int32.max else {
            let text = "grpc: trying to send message larger than max (\(size) vs. \(Int32.max))"
            finish(CallStatus(code: 8, message: text))
            return nil
        }
        // Reads that were admitted together may all have large responses. A write's response is
        // never dropped, and a stream is held back by `isWritable`.
        if size > CallMemory.callBytes, !isStreaming, !mayCommit, session.isExhausted {
            finish(.tooManyRequests)
            return nil
        }
        counter?.countSent(bytes: size)
        return session
    }

    private func didQueue(_ session: GRPCSession) {
        updateCharge()
        switch response {
        case .unstarted: session.http2?.beginResponse(id)
        case .waitingForBytes: session.http2?.resume(id)
        case .flowing, .waitingForRound: return
        }
        response = .flowing
        session.announceOutput()
    }

    func finish(_ status: CallStatus) {
        guard isOpen, let session else { return }
        (self.status, unread) = (status, nil)
        if response == .unstarted {
            updateCharge()
            session.http2?.respond(id, status)
            session.announceOutput()
        } else {
            didQueue(session)
        }
        end()
    }

    /// Gives libnghttp2 the payload of the next DATA frame.
    func pull(into room: UnsafeMutableRawBufferPointer) -> Pulled {
        guard let session else { return .broken }
        guard sentInRound < ResponseFlow.roundBytes else {
            response = .waitingForRound
            session.yield(self)
            return .later
        }
        while let pieces = queue.duePieces {
            var piece = session.memory.takeBuffer()
            let hasMore = pieces(&piece, session.isShortOfMemory)
            guard queue.add(piece: piece, hasMore: hasMore) else { return .broken }
        }
        let count = queue.read(into: room, session.memory)
        updateCharge()
        (sentInRound, stalledSince) = (queue.isEmpty ? 0 : sentInRound + count, nil)
        guard queue.isEmpty else { return .bytes(count, isLast: false) }
        isStallLimited = false
        if let status {
            session.http2?.sendTrailers(id, status)
            return .bytes(count, isLast: true)
        }
        if !isWritable { scheduleResume() }
        guard count == 0 else { return .bytes(count, isLast: false) }
        response = .waitingForBytes
        return .later
    }

    func beginRound() {
        (sentInRound, response) = (0, .flowing)
        session?.http2?.resume(id)
    }

    // MARK: - Turns

    private func scheduleResume() {
        guard isOpen, !isResumeScheduled else { return }
        isResumeScheduled = true
        session?.scheduleResume(of: self)
    }

    /// Calls the handler with what has waited. The handler is never called from its own call.
    func resume() {
        isResumeScheduled = false
        guard isOpen, let session else { return }
        if !isWritable, queue.isEmpty {
            isWritable = true
            handler?.becameWritable()
        }
        deliverUnread(session)
        didRead(session)
        if !isResumeScheduled { deliverEndOfInput() }
    }

    // MARK: - The end

    func stop() { handler?.stop() }

    func expire() { finish(mayCommit ? .writeTimedOut : .deadlineExceeded) }

    func checkTimeouts(now: Int64) {
        guard let session else { return }
        if let incompleteSince, !isReadingPaused,
            now - incompleteSince > session.settings.requestTimeout.inNanoseconds
        {
            finish(.slowRequest)
        }
        // An unread response may hold an old version of the whole store.
        guard !isOpen || isStallLimited, !queue.isEmpty else { return }
        let since = stalledSince ?? now
        stalledSince = since
        guard now - since > session.settings.unreadAnswerTimeout.inNanoseconds else { return }
        // Clients repeat a write after a CANCEL, and do not after this code.
        session.http2?.reset(id, .internalError)
        stalledSince = nil
        session.announceOutput()
    }

    /// Called when the stream or its connection has closed.
    func detach() {
        session.take()?.charge(-chargedBytes)
        (queue, unread) = (SendQueue(), nil)
        end()
    }

    func observe(_ observation: CallObservation) { self.observation = observation }

    private func end() {
        observation.take()?.end()
        // A call without a status was cancelled.
        counter.take()?.countEnd(
            code: status?.code ?? 1, nanoseconds: MachineClock.monotonicNanoseconds - startedAt)
        let handler = handler
        (isOpen, isWritable, reader, incompleteSince) = (false, false, .none, nil)
        presence.callEnded()
        handler?.ended()
    }
}
