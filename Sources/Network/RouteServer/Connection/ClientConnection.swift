package import ClientPort
internal import HTTPServer
internal import Logging
package import MemberEngine
package import NIOCore
package import NIOHTTP1
internal import Platform

/// A client's HTTP/1 connection, or one stream of its HTTP/2 connection. It carries bytes and
/// actions between the transport and the parts that decide: `RequestIntake` assembles requests,
/// `RequestOrder` says which may start and whose answer is next, and the routes answer them.
package final class ClientConnection: ChannelDuplexHandler, PortConnection {
    package typealias InboundIn = HTTPServerRequestPart
    package typealias OutboundIn = Never
    package typealias OutboundOut = ByteBuffer

    let service: RouteService
    let loop: ClientLoop
    private let leftover: DecoderLeftover
    /// At most one of these two is set, and none after the end.
    var context: ChannelHandlerContext?
    var stream: (any HTTPStream)?
    /// nil after the end.
    private(set) var routes: (any ConnectionRoutes)?
    package private(set) var slot: UInt32 = 0
    var intake = RequestIntake.idle
    var order: RequestOrder
    /// Set when the client has closed its sending side.
    package private(set) var inputEnd: InputEnd?
    /// An answer of the root API waits for events, and its client may stay silent for any time.
    package var hasWatch = false
    /// The answer that is being made while it is sent.
    var transfer: BodyTransfer?
    /// The response that the mounted API is making.
    var mounted: MountedResponse?
    /// Answers that the transport does not have yet.
    var outgoing = ByteBuffer()
    private var willFlush = false
    private var isAdvancing = false
    /// Few enough bytes wait in the transport.
    var isWritable = true
    /// See `sendThroughChannel`.
    var whenDrained: ((Bool) -> Void)?
    var share = FairnessQuota()
    var held = HeldMemory()
    var hasSmallBuffers = false
    /// See `fitQueue`.
    var hasShortQueue = false
    /// The channel wanted to read, and has to wait.
    private var isReadHeld = false
    /// Parts of requests in the current read.
    private var partsInRead = 0
    var timeouts: ConnectionTimeouts
    private(set) var socket = ConnectionSocket()
    /// The last answer is on its way, and the connection closes after it.
    var isClosing = false
    /// An answer without a length and without chunks has begun.
    var bodyEndsWithConnection = false

    /// A larger buffer is freed after it was sent.
    private var keptBytesMax: Int { hasSmallBuffers ? HeldMemory.freeBytes : 64 << 10 }
    /// Up to this size, a copy is cheaper than a channel write.
    private static let copiedBytesMax = 1 << 10

    /// The client speaks TLS.
    let isSecure: Bool
    /// The common name in the client's certificate, if it may stand for a user.
    package private(set) lazy var commonName: [UInt8]? = {
        guard isSecure, let channel else { return nil }
        return service.settings.commonName?(channel).map { Array($0.utf8) }
    }()

    package private(set) lazy var address = channel?.callerAddress ?? ""

    init(_ service: RouteService, _ leftover: DecoderLeftover, isSecure: Bool) {
        (self.service, loop) = (service, service.loop)
        self.isSecure = isSecure
        self.leftover = leftover
        order = RequestOrder(firstNumber: 0, inFlightMax: service.settings.inFlightMax)
        timeouts = ConnectionTimeouts(now: MachineClock.monotonicNanoseconds)
    }

    var isOpen: Bool { routes != nil }

    /// - Parameter isCounted: whether it counts against `--max-connections`.
    func open(isCounted: Bool) {
        let routes = service.root.makeRoutes(for: self)
        self.routes = routes
        let first = loop.add(self, receiver: routes, isCounted: isCounted)
        slot = first.connection
        order = RequestOrder(firstNumber: first.request, inFlightMax: service.settings.inFlightMax)
        if loop.isStopping { order.end() }
    }

    func leave() {
        guard let routes = routes.take() else { return }
        (context, stream) = (nil, nil)
        abandonWrites(.gone)
        routes.connectionClosed()
        transfer.take()?.cancel()
        mounted?.abandon()
        held = HeldMemory()
        loop.remove(next: ticket(order.nextNumber))
    }

    // MARK: - From the channel

    package func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        socket = ConnectionSocket(context, isSecure: isSecure)
        open(isCounted: true)
    }

    package func handlerRemoved(context: ChannelHandlerContext) { leave() }

    package func channelInactive(context: ChannelHandlerContext) {
        leave()
        context.fireChannelInactive()
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        partsInRead += 1
        leftover.partsCount += 1
        receive(unwrapInboundIn(data))
    }

    func receive(_ part: HTTPServerRequestPart) {
        run(
            intake.received(
                part, formBytesMax: service.settings.formBytesMax,
                mountedBytesMax: service.mountedBytesMax, memory: service.settings.requestMemory))
    }

    /// Takes a request that needed no decoder.
    func take(_ request: inout ClientRequest) {
        // After a fault all input is ignored.
        guard intake.isIdle else { return }
        partsInRead += 1
        submit(&request)
        advance()
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        timeouts.received(
            partsCount: partsInRead, isIdle: intake.isIdle, hadBytes: leftover.takeHadBytes(),
            now: loop.now)
        partsInRead = 0
        // The decoder keeps two copies of a head.
        let bytesCount = exchange(&leftover.bytesCount, with: 0)
        held.headBytes = timeouts.isHeadOpen ? held.headBytes + 2 * bytesCount : 0
        let isAnswered = willFlush && order.inFlightCount == 0
        loop.flush()
        chargeMemory()
        if isAnswered, self.context != nil { loop.pollForNextRequest(slot: slot) }
    }

    package var channel: (any Channel)? { context?.channel ?? stream?.channel }
    package var descriptor: CInt? { socket.descriptor }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let error = error as? HTTPParserError else {
            // Bytes after a fault, or a broken socket: the channel closes itself if it has to.
            if !(error is ByteToMessageDecoderError) { context.close(promise: nil) }
            return
        }
        if leftover.isTLS {
            RouteService.log.warning(
                "\(DecoderLeftover.complaintOfTLS(from: context.remoteAddress))")
        }
        let fault = leftover.fault(
            for: error, isIdle: intake.isIdle, partsInRead: partsInRead,
            origins: service.origins)
        run(intake.failed(fault))
        loop.flush()
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .inputClosed? = event as? ChannelEvent {
            order.inputEnded()
            loop.refresh()
            inputEnd = InputEnd(loop.engine)
            abandonWrites(.inputEnded)
            // A watcher that closes its sending side has hung up.
            if hasWatch, let routes { return routes.stop() }
            endMountedWithInput()
            advance()
            loop.flush()
        }
        context.fireUserInboundEventTriggered(event)
    }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        writabilityChanged(to: context.channel.isWritable)
        loop.flush()
        context.fireChannelWritabilityChanged()
    }

    func writabilityChanged(to isWritable: Bool) {
        self.isWritable = isWritable
        if isWritable {
            timeouts.isTaking()
            transfer?.resume()
            mounted?.checkRoom()
            chargeMemory()
        }
        advance()
    }

    /// Whether more answers may be made. Answers stay in memory until the client reads them.
    var hasRoom: Bool {
        let bytesMax = hasShortQueue ? Self.shortQueueBytes : service.settings.pipelinedBytesMax
        return isWritable && outgoing.readableBytes < bytesMax
    }

    /// Reading pauses while too much is in flight.
    package func read(context: ChannelHandlerContext) {
        if order.wantsInput && isWritable {
            context.read()
        } else {
            isReadHeld = true
        }
    }

    // MARK: - Requests

    func run(_ action: RequestIntake.Action) {
        switch action {
        case .wait: return
        case .expectContinue: order.expectContinue()
        case .submit(var request): submit(&request)
        case .refuse(let fault): order.submit(.fault(fault))
        }
        advance()
    }

    private func submit(_ request: inout ClientRequest) {
        request.isHTTP2 = stream != nil
        if !service.origins.isEmpty {
            request.grant = service.origins.grant(to: request.head.headers.first(name: "Origin"))
        }
        // Most requests can start at once and need not be queued.
        guard hasRoom, !share.isUsedUp, !isAdvancing, let number = order.startAtOnce(request) else {
            return order.submit(.request(request))
        }
        isAdvancing = true
        start(request, number)
        isAdvancing = false
    }

    /// Starts, answers and closes as far as possible.
    package func advance() {
        // A step below may call this again. The loop that is running goes on with it.
        guard !isAdvancing else { return }
        isAdvancing = true
        defer { isAdvancing = false }
        while hasRoom, isOpen {
            if share.isUsedUp, order.hasWaiting { return waitForTurn() }
            switch order.next() {
            case .wait:
                if isReadHeld, order.wantsInput {
                    isReadHeld = false
                    context?.read()
                }
                return
            case .start(.request(let request), let number): start(request, number)
            case .start(.fault(let fault), let number): answer(fault, number)
            case .sendContinue: sendContinue()
            case .close(let lingers): close(expectsInput: lingers)
            }
        }
    }

    /// Asks for another turn after the other connections.
    func waitForTurn() {
        if share.requestTurn() { loop.scheduleTurn(of: self) }
    }

    package func runTurn() -> Int {
        share.beginTurn()
        let unsent = outgoing.readableBytes
        guard unsent == 0 else {
            flush()
            advance()
            return unsent - outgoing.readableBytes
        }
        share.renew()
        advance()
        return share.spent
    }

    private func start(_ request: ClientRequest, _ number: UInt32) {
        let now = loop.beginRequest(slot: slot, isAlone: !request.isHTTP2)
        timeouts.began(at: now)
        if request.facts.hasOrigin || service.checksHosts, refuses(request, number) { return }
        if !request.isForRoot, let path = service.mountedPath(of: request) {
            order.note(RequestNote(at: now), of: number)
            return serveMounted(request, path: path, number)
        }
        routes?.start(request, number: number, now: now)
    }

    /// Returns whether the request came from a web page that may not make it.
    private func refuses(_ request: ClientRequest, _ number: UInt32) -> Bool {
        service.scratch.removeAll()
        let refusal = service.webPages.refusal(
            of: request, isSecure: isSecure, body: &service.scratch)
        if let refusal { sendOwn(refusal, body: service.scratch.bytes, number, isMounted: false) }
        return refusal != nil
    }

    private func answer(_ fault: RequestFault, _ number: UInt32) {
        if case .unknownMethod(let target, _, _) = fault, let routes {
            return routes.startUnknownMethod(at: target, number: number)
        }
        let (answer, text) = fault.page
        let body = UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        sendOwn(answer, body: body, number, isMounted: false)
    }

    private func sendContinue() {
        if let stream { return stream.sendContinue() }
        outgoing.writeString("HTTP/1.1 100 Continue\r\n\r\n")
        wantFlush()
    }

    // MARK: - For the routes

    package func ticket(_ number: UInt32) -> Ticket { Ticket(connection: slot, request: number) }

    /// Whether the request has started and has no answer yet.
    package func isWaiting(_ number: UInt32) -> Bool { order.placement(of: number) != .gone }

    /// Returns nil unless the request's answer is the next one to be sent.
    package func framing(of number: UInt32) -> AnswerFraming? {
        guard isOpen, case .now(let framing) = order.placement(of: number) else { return nil }
        return framing
    }

    package func note(_ note: RequestNote, of number: UInt32) { order.note(note, of: number) }
    package func note(of number: UInt32) -> RequestNote { order.note(of: number) }

    /// Starts no further request until `release`.
    ///
    /// - Parameter bytes: the memory that the routes keep meanwhile.
    package func hold(bytes: Int = 0) { order.hold(bytes: bytes) }
    package func release() { order.release() }

    /// Sends a whole answer. Returns the note of its request, or nil if that is not waiting.
    package func send(
        _ answer: Answer, body: UnsafeRawBufferPointer, _ number: UInt32
    ) -> RequestNote? {
        let (placement, note) = order.placementAndNote(of: number)
        switch placement {
        case .gone: return nil
        case .now(let framing):
            let before = outgoing.readableBytes
            if let stream {
                sendHead(answer, body: body, framing, on: stream)
            } else {
                write(answer, body, framing, into: &outgoing)
            }
            spend(bytes: outgoing.readableBytes - before)
            order.sent()
            while let held = order.takeHeld() { outgoing.writeImmutableBuffer(held) }
            wantFlush()
        case .later(let framing):
            var held = ByteBuffer()
            write(answer, body, framing, into: &held)
            spend(bytes: held.readableBytes)
            order.hold(held, of: number)
        }
        return note
    }

    /// Sends an answer that the root API did not make.
    func sendOwn(
        _ answer: Answer, body: UnsafeRawBufferPointer, _ number: UInt32, isMounted: Bool
    ) {
        guard let note = send(answer, body: body, number) else { return }
        service.root.countOtherAnswer(answer.status, isMounted: isMounted, start: note.at)
    }

    @inline(__always)
    private func write(
        _ answer: borrowing Answer, _ body: UnsafeRawBufferPointer, _ framing: AnswerFraming,
        into out: inout ByteBuffer
    ) {
        service.encoder.write(
            answer, body: body, framing: framing, unixSeconds: RouteService.unixSeconds(),
            into: &out)
    }

    private func spend(bytes: Int) {
        share.spend(bytes: bytes)
        held.answerBytes += bytes
    }

    // MARK: - To the transport

    func wantFlush() {
        guard stream == nil else { return passOutgoingToStream() }
        guard !willFlush else { return }
        willFlush = true
        loop.scheduleFlush(of: self)
    }

    /// Writes a part of a body that only this connection gets.
    package func write(_ bytes: ByteBuffer) {
        spend(bytes: outgoing.writeImmutableBuffer(bytes))
        wantFlush()
    }

    /// Writes the end of a watch, which other connections get, too. It is copied only if it follows
    /// other bytes, or is small and the client keeps up.
    package func write(shared bytes: ByteBuffer, isCharged: Bool) {
        if isCharged, bytes.readableBytes > Self.copiedBytesMax {
            held.answerBytes += bytes.readableBytes
        }
        let isSmall = bytes.readableBytes <= Self.copiedBytesMax
        if outgoing.readableBytes > 0 || (isSmall && queuedBytes == 0) {
            outgoing.writeImmutableBuffer(bytes)
        } else {
            queue(bytes)
        }
        wantFlush()
    }

    /// Sends all that was written, so that `sendPastChannel` may follow. A failure closes the
    /// connection.
    package func flushWritten() { if outgoing.readableBytes > 0 { flush(all: true) } }

    /// Whether `sendPastChannel` can send anything.
    package var hasPlainSocket: Bool { !isSecure && stream == nil }

    /// Sends what the socket takes at once, and leaves the rest in `bytes`.
    package func sendPastChannel(_ bytes: inout ByteBuffer) {
        guard let context else { return }
        willSend(bytes.readableBytes)
        socket.send(&bytes, on: context.channel)
    }

    /// - Parameter done: called with true when the transport has taken all bytes, or with false.
    package func sendThroughChannel(_ bytes: ByteBuffer, done: @escaping (Bool) -> Void) {
        if stream != nil {
            whenDrained = done
            return queue(bytes)
        }
        guard let context else { return done(false) }
        willSend(bytes.readableBytes)
        socket.noteQueued()
        context.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated().whenComplete { result in
            if case .success = result { done(true) } else { done(false) }
        }
    }

    private func queueOutgoing() {
        // Removed first, because the channel may call back during the write and flush again.
        if let bytes = outgoing.readSlice(length: outgoing.readableBytes) { queue(bytes) }
    }

    /// Gives bytes to the transport. A channel sends them at its next flush.
    func queue(_ bytes: ByteBuffer) {
        if let stream {
            stream.send(bytes)
            if stream.unsentBytes > service.settings.writableBytesMax { isWritable = false }
        } else {
            willSend(bytes.readableBytes)
            socket.noteQueued()
            context?.write(wrapOutboundOut(bytes), promise: nil)
        }
    }

    package func flush() { flush(all: false) }

    /// Writes all answers of a batch at once. A large batch is sent in slices, one in each turn,
    /// because the kernel copies all of a write at once.
    func flush(all: Bool) {
        willFlush = false
        guard let context else { return passOutgoingToStream() }
        let wasFull = !hasRoom
        if !all, outgoing.readableBytes > FairnessQuota.wholeBytesMax,
            let slice = outgoing.readSlice(length: FairnessQuota.sliceBytesMax)
        {
            queue(slice)
            context.flush()
            chargeMemory()
            return waitForTurn()
        }
        if !isSecure { willSend(outgoing.readableBytes) }
        socket.send(&outgoing, on: context.channel)
        if outgoing.readableBytes > 0 { queueOutgoing() }
        if socket.mayHaveQueued { context.flush() }
        // If the socket took everything, the memory is not shared any more and is used again.
        if outgoing.readableBytes == 0 {
            if outgoing.storageCapacity <= keptBytesMax, !hasShortQueue {
                outgoing.clear()
            } else {
                outgoing = ByteBuffer()
            }
        }
        share.endBatch()
        chargeMemory()
        mounted?.checkRoom()
        if wasFull { advance() }
    }
}
