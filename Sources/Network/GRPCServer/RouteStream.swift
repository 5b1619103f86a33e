internal import DequeModule
internal import NIOCore
internal import NIOHTTP1
internal import RouteServer

/// A stream whose request is for a route of HTTP. It carries the request to a `ClientConnection`,
/// which has all rules and limits, and queues the answer until the client's windows take it.
final class RouteStream: HTTPStream, TurnTaker {
    /// What an open stream costs here, in its connection and in libnghttp2, without its head.
    private static var fixedBytes: Int { 3 << 10 }

    private let id: Int32
    /// Both are nil after the stream has closed.
    private var session: GRPCSession?
    private var connection: ClientConnection?
    private var chargedBytes = 0
    private var headBytes = 0
    /// The rest of `content-length`; nil without that header.
    private var bodyBytesLeft: Int?

    private var queue = Deque<ByteBuffer>()
    private(set) var unsentBytes = 0
    private var response = ResponseFlow.unstarted
    private var sentInRound = 0
    /// The last byte of the answer is queued.
    private(set) var isEnded = false
    private var isReset = false
    private var isResumeScheduled = false

    init(_ id: Int32, _ session: GRPCSession) { (self.id, self.session) = (id, session) }

    /// nil once nothing more may be received or sent.
    private var liveSession: GRPCSession? { isReset || isEnded ? nil : session }

    private func updateCharge() {
        let bytes = Self.fixedBytes + headBytes + unsentBytes + (queue.first?.readerIndex ?? 0)
        session?.charge(bytes - exchange(&chargedBytes, with: bytes))
    }

    // MARK: - The request

    func start(_ head: HTTPRequestHead, bytesCount: Int, _ routes: GRPCSession.Routes) {
        headBytes = bytesCount
        updateCharge()
        connection = routes.service.accept(self, isSecure: routes.isSecure)
        // No body has the length that stands for a malformed one.
        bodyBytesLeft = head.headers.first(name: "content-length").map { max(-1, Int($0) ?? -1) }
        connection?.streamReceived(.head(head))
    }

    func receive(_ bytes: UnsafeRawBufferPointer) {
        guard let session = liveSession else { return }
        bodyBytesLeft? -= bytes.count
        // The connection keeps the body within its limits, or drops it.
        session.http2?.credit(id, bytes.count)
        connection?.streamReceived(.body(ByteBuffer(bytes: bytes)))
    }

    func endInput() {
        guard let session = liveSession else { return }
        guard bodyBytesLeft ?? 0 == 0 else {
            session.events.refused("a request whose body differs from its content-length", "")
            return reset(.protocolError)
        }
        // Streams that were opened together may all have large answers.
        guard !session.isExhausted else {
            session.events.refused(GRPCSession.exhaustion, "")
            return reset(.refusedStream)
        }
        connection?.streamReceived(.end(nil))
    }

    // MARK: - HTTPStream

    var channel: (any Channel)? { session?.routes?.channel }

    func sendContinue() {
        liveSession?.http2?.sendContinue(id)
        session?.announceOutput()
    }

    func sendHead(status: Int, lines: UnsafeRawBufferPointer) {
        guard let session = liveSession, response == .unstarted else { return }
        session.http2?.beginResponse(id, status: status, lines: lines)
        response = .flowing
        session.announceOutput()
    }

    func send(_ bytes: ByteBuffer) {
        guard liveSession != nil, bytes.readableBytes > 0 else { return }
        queue.append(bytes.slice())
        unsentBytes += bytes.readableBytes
        updateCharge()
        wake()
    }

    func end() {
        guard liveSession != nil else { return }
        // The request has not started, so its client may repeat it.
        guard response != .unstarted else { return reset(.refusedStream) }
        isEnded = true
        wake()
    }

    func reset() { reset(.internalError) }

    private func reset(_ reason: HTTP2Session.Reason) {
        guard let session, !exchange(&isReset, with: true) else { return }
        (queue, unsentBytes) = ([], 0)
        updateCharge()
        session.http2?.reset(id, reason)
        session.announceOutput()
        scheduleResume()
    }

    private func wake() {
        guard response == .waitingForBytes else { return }
        response = .flowing
        session?.http2?.resume(id)
        session?.announceOutput()
    }

    // MARK: - From the session

    /// Gives libnghttp2 the payload of the next DATA frame.
    func pull(into room: UnsafeMutableRawBufferPointer) -> Pulled {
        guard let session, !isReset else { return .later }
        guard sentInRound < ResponseFlow.roundBytes else {
            response = .waitingForRound
            session.yield(self)
            return .later
        }
        let count = read(into: room)
        updateCharge()
        sentInRound = queue.isEmpty ? 0 : sentInRound + count
        guard queue.isEmpty, !isEnded else { return .bytes(count, isLast: queue.isEmpty) }
        guard count > 0 else {
            response = .waitingForBytes
            return .later
        }
        scheduleResume()
        return .bytes(count, isLast: false)
    }

    private func read(into room: UnsafeMutableRawBufferPointer) -> Int {
        var count = 0
        while count < room.count, var buffer = queue.popFirst() {
            let rest = UnsafeMutableRawBufferPointer(rebasing: room[count...])
            count += buffer.readWithUnsafeReadableBytes { bytes in
                let part = UnsafeRawBufferPointer(rebasing: bytes.prefix(rest.count))
                rest.copyMemory(from: part)
                return part.count
            }
            if buffer.readableBytes > 0 { queue.prepend(buffer) }
        }
        unsentBytes -= count
        return count
    }

    func beginRound() {
        (sentInRound, response) = (0, .flowing)
        session?.http2?.resume(id)
    }

    private func scheduleResume() {
        if !exchange(&isResumeScheduled, with: true) { session?.scheduleResume(of: self) }
    }

    func resume() {
        isResumeScheduled = false
        if isReset {
            connection.take()?.streamClosed()
        } else if queue.isEmpty {
            connection?.streamDrained()
        }
    }

    /// Called when the stream or its connection has closed.
    func detach() {
        session.take()?.charge(-chargedBytes)
        (queue, unsentBytes) = ([], 0)
        connection.take()?.streamClosed()
    }
}
