internal import Monitoring
internal import ClientPort
internal import HTTPServer
internal import MemberEngine
internal import V2Store
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import StateMachine

/// One client connection. It carries bytes and actions between the channel and the parts that
/// decide: `RequestIntake` assembles requests, `RequestOrder` says which may start and whose answer
/// is next, and `ClientServer` answers them.
final class ConnectionHandler: ChannelDuplexHandler, PortConnection {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = Never
    typealias OutboundOut = ByteBuffer

    let server: ClientServer
    let loop: ClientLoop
    private let leftover: DecoderLeftover
    var context: ChannelHandlerContext?
    var slot: UInt32 = 0
    var intake = RequestIntake.idle
    var order: RequestOrder
    /// Set when the client has closed its sending side.
    private(set) var inputEnd: InputEnd?
    /// Answers for the router's writes, by the request's number.
    private var pagesAfterWrite: [UInt32: PageAfterWrite] = [:]
    /// The request that waits to be handled again. No other request starts before it.
    var paused: PausedRequest?
    var authChange: (number: UInt32, change: PendingAuthChange)?
    var watch: Watch?
    /// The answer that is being made while it is sent.
    var transfer: BodyTransfer?
    /// The response that another API is making.
    var foreign: ForeignResponse?
    /// Answers that the channel does not have yet.
    var outgoing = ByteBuffer()
    private var willFlush = false
    private var isAdvancing = false
    /// Few enough bytes wait in the channel.
    var isWritable = true
    var share = FairnessQuota()
    /// The channel wanted to read, and has to wait.
    private var isReadHeld = false
    /// Parts of requests in the current read.
    private var partsInRead = 0
    var timeouts: ConnectionTimeouts
    private(set) var socket = ConnectionSocket()
    /// The last answer is on its way, and the connection closes after it.
    var isClosing = false
    /// An answer without a length has begun, which only HTTP/1.0 has.
    var bodyEndsWithConnection = false

    /// A larger buffer is freed after it was sent.
    private static let keptBytesMax = 64 << 10
    /// Copying so many bytes costs less than their way through the channel.
    private static let copiedBytesMax = 1 << 10

    struct PausedRequest {
        var request: ClientRequest
        let number: UInt32
        /// The request waited with its read, and not with a check before it.
        let mayReadAfter: Bool
    }

    /// The client speaks TLS.
    let isSecure: Bool
    /// The common name in the client's certificate, if it may stand for a user.
    lazy var commonName: [UInt8]? = {
        guard isSecure, let channel = context?.channel else { return nil }
        return server.configuration.commonName?(channel).map { Array($0.utf8) }
    }()

    init(_ server: ClientServer, _ leftover: DecoderLeftover, isSecure: Bool) {
        (self.server, loop) = (server, server.loop)
        self.isSecure = isSecure
        self.leftover = leftover
        order = RequestOrder(firstNumber: 0, inFlightMax: server.configuration.inFlightMax)
        timeouts = ConnectionTimeouts(now: MachineClock.monotonicNanoseconds)
    }

    // MARK: - From the channel

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        socket = ConnectionSocket(context, isSecure: isSecure)
        let first = loop.add(self)
        slot = first.connection
        order = RequestOrder(
            firstNumber: first.request, inFlightMax: server.configuration.inFlightMax)
        if loop.isStopping { order.end() }
    }

    func handlerRemoved(context: ChannelHandlerContext) { leave() }

    func channelInactive(context: ChannelHandlerContext) {
        leave()
        context.fireChannelInactive()
    }

    private func leave() {
        guard context != nil else { return }
        context = nil
        abandonWrites(.gone)
        cancelWatch()
        transfer?.cancel()
        transfer = nil
        foreign?.abandon()
        (paused, authChange) = (nil, nil)
        loop.remove(next: Ticket(connection: slot, request: order.nextNumber))
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        partsInRead += 1
        leftover.partsCount += 1
        run(
            intake.received(
                unwrapInboundIn(data), formBytesMax: server.configuration.formBytesMax,
                foreignBytesMax: server.foreignBytesMax, memory: server.configuration.requestMemory)
        )
    }

    /// Takes a request that needed no decoder.
    func take(_ request: ClientRequest) {
        // After a fault all input is ignored.
        guard intake.isIdle else { return }
        partsInRead += 1
        run(.submit(request))
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        timeouts.received(
            partsCount: partsInRead, isIdle: intake.isIdle, hadBytes: leftover.takeHadBytes(),
            now: loop.now)
        partsInRead = 0
        let isAnswered = willFlush && order.inFlightCount == 0
        loop.flush()
        if isAnswered, self.context != nil { loop.pollForNextRequest(slot: slot) }
    }

    var channel: (any Channel)? { context?.channel }
    var descriptor: CInt? { socket.descriptor }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let error = error as? HTTPParserError else {
            // Bytes after a fault, or a broken socket: the channel closes itself if it has to.
            if !(error is ByteToMessageDecoderError) { context.close(promise: nil) }
            return
        }
        if leftover.isTLS { server.sawTLS(from: context.remoteAddress) }
        let fault = leftover.fault(
            for: error, isIdle: intake.isIdle, partsInRead: partsInRead,
            origins: server.origins)
        run(intake.failed(fault))
        loop.flush()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .inputClosed? = event as? ChannelEvent {
            order.inputEnded()
            loop.refresh()
            inputEnd = InputEnd(loop.engine)
            abandonWrites(.inputEnded)
            // A watcher that closes its sending side has hung up.
            if watch != nil { return cutWatch() }
            endForeignWithInput()
            advance()
            loop.flush()
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        isWritable = context.channel.isWritable
        if isWritable {
            timeouts.isTaking()
            transfer?.resume()
            foreign?.checkRoom()
        }
        advance()
        loop.flush()
        context.fireChannelWritabilityChanged()
    }

    /// Whether more answers may be made. Answers stay in memory until the client reads them.
    var hasRoom: Bool {
        isWritable && outgoing.readableBytes < server.configuration.pipelinedBytesMax
    }

    /// Reading pauses while too much is in flight.
    func read(context: ChannelHandlerContext) {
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
        case .submit(var request):
            if !server.origins.isEmpty {
                request.grant = server.origins.grant(
                    to: request.head.headers.first(name: "Origin"))
            }
            // Most requests can start at once and need not be queued.
            if hasRoom, !share.isUsedUp, !isAdvancing, let number = order.startAtOnce(request) {
                isAdvancing = true
                start(request, number)
                isAdvancing = false
            } else {
                order.submit(.request(request))
            }
        case .refuse(let fault): order.submit(.fault(fault))
        }
        advance()
    }

    /// Starts, answers and closes as far as possible.
    func advance() {
        // A step below may call this again. The loop that is running goes on with it.
        guard !isAdvancing else { return }
        isAdvancing = true
        defer { isAdvancing = false }
        while hasRoom, let context {
            if share.isUsedUp, order.hasWaiting { return waitForTurn() }
            switch order.next() {
            case .wait:
                if isReadHeld, order.wantsInput {
                    isReadHeld = false
                    context.read()
                }
                return
            case .start(.request(let request), let number): start(request, number)
            case .start(.fault(let fault), let number):
                carryOut(server.handle(fault), number)
            case .sendContinue:
                outgoing.writeString("HTTP/1.1 100 Continue\r\n\r\n")
                wantFlush()
            case .close(let lingers): close(expectsInput: lingers)
            }
        }
    }

    /// Asks for another turn after the other connections.
    func waitForTurn() {
        if share.requestTurn() { loop.scheduleTurn(of: self) }
    }

    func runTurn() -> Int {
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
        let ticket = Ticket(connection: slot, request: number)
        let begun = loop.beginRequest(slot: slot)
        timeouts.began(at: begun)
        server.current = RequestStart(at: begun)
        let handling = server.handle(request, ticket: ticket, isReadable: false)
        order.note(server.current, of: number)
        carryOut(handling, request, number)
    }

    private func carryOut(_ handling: Handling, _ request: ClientRequest, _ number: UInt32) {
        switch handling {
        case .waitsToRead: pause(request, number, mayReadAfter: true)
        case .waitsForStore, .waitsForCheck: pause(request, number, mayReadAfter: false)
        case .watch(let query, let access): begin(query, access: access, request.framing, number)
        case .stream(let start): open(start, request.framing, number)
        case .foreign(let path): serveForeign(request, path: path, number)
        default: carryOut(handling, number)
        }
    }

    /// For steps that do not need the request.
    private func carryOut(_ handling: Handling, _ number: UInt32) {
        switch handling {
        case .answer(let answer): send(answer, number)
        case .proposed: didPropose(number)
        case .changesAuth(let change):
            authChange = (number, change)
            order.hold()
        case .report(let endpoint):
            let ticket = Ticket(connection: slot, request: number)
            if let reply = server.report(endpoint, ticket: ticket) {
                _ = send(reply, number: number)
            }
        case .pageAfterWrite(let pages):
            pagesAfterWrite[number] = pages
            didPropose(number)
        case .waitsToRead, .waitsForStore, .waitsForCheck, .watch, .stream, .foreign:
            preconditionFailure("these steps need the request")
        }
    }

    private func pause(_ request: ClientRequest, _ number: UInt32, mayReadAfter: Bool) {
        paused = PausedRequest(request: request, number: number, mayReadAfter: mayReadAfter)
        paused?.request.isResumed = true
        order.hold()
    }

    /// Sends an answer with the body in `ClientServer.body`.
    func send(_ answer: Answer, _ number: UInt32) {
        let placement = order.placement(of: number)
        if placement != .gone {
            server.meter.countAnswered(order.start(of: number), answer.status)
        }
        switch placement {
        case .gone: return
        case .now(let framing):
            let before = outgoing.readableBytes
            server.write(answer, framing: framing, into: &outgoing)
            share.spend(bytes: outgoing.readableBytes - before)
            order.sent()
            while let held = order.takeHeld() { outgoing.writeImmutableBuffer(held) }
            wantFlush()
        case .later(let framing):
            var held = ByteBuffer()
            server.write(answer, framing: framing, into: &held)
            share.spend(bytes: held.readableBytes)
            order.hold(held, of: number)
        }
    }

    func receive(_ outcome: Outcome, request number: UInt32) {
        guard order.placement(of: number) != .gone else { return }
        var outcome = outcome
        if let inputEnd { outcome = self.outcome(after: inputEnd, outcome, of: number) }
        if authChange?.number == number {
            proceed { server.proceed(&$0, outcome, ticket: $1) }
        } else if !pagesAfterWrite.isEmpty,
            let pages = pagesAfterWrite.removeValue(forKey: number)
        {
            send(server.answer(to: outcome, pages), number)
        } else if case .readable = outcome, let paused, paused.number == number {
            resume(paused)
        } else {
            if paused?.number == number {
                paused = nil
                order.release()
            }
            send(server.answer(to: outcome, of: order.start(of: number)), number)
        }
        advance()
    }

    /// Continues a request whose credentials have been checked.
    func resume(_ checked: CheckedCredentials, number: UInt32) {
        guard var paused, paused.number == number else { return }
        paused.request.checked = checked
        resume(paused)
        advance()
    }

    private func resume(_ paused: PausedRequest) {
        self.paused = nil
        order.release()
        let ticket = Ticket(connection: slot, request: paused.number)
        loop.resumeRequest()
        // A client thread's view can be later than the outcome.
        let isReadable = paused.mayReadAfter && !loop.engine.view.lacksKeys
        let handling = server.handle(paused.request, ticket: ticket, isReadable: isReadable)
        carryOut(handling, paused.request, paused.number)
    }

    // MARK: - To the channel

    func wantFlush() {
        guard !willFlush else { return }
        willFlush = true
        loop.scheduleFlush(of: self)
    }

    /// Writes the end of a watch, which other connections get, too. It is copied only if it follows
    /// other bytes, or is small and the client keeps up.
    func write(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
        let isSmall = bytes.readableBytes <= Self.copiedBytesMax
        if outgoing.readableBytes > 0 || (isSmall && socket.isDrained(context.channel)) {
            outgoing.writeImmutableBuffer(bytes)
        } else {
            queue(bytes, context)
        }
        wantFlush()
    }

    /// Sends what the socket takes at once, and leaves the rest in `bytes`. `outgoing` must be
    /// empty.
    func sendPastChannel(_ bytes: inout ByteBuffer) {
        if let context { socket.send(&bytes, on: context.channel) }
    }

    /// - Parameter done: called with true when the socket has all bytes, or with false.
    func sendThroughChannel(_ bytes: ByteBuffer, done: @escaping (Bool) -> Void) {
        guard let context else { return done(false) }
        socket.noteQueued()
        context.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated().whenComplete { result in
            if case .success = result { done(true) } else { done(false) }
        }
    }

    private func queueOutgoing(_ context: ChannelHandlerContext) {
        // Removed first, because the channel may call back during the write and flush again.
        if let bytes = outgoing.readSlice(length: outgoing.readableBytes) { queue(bytes, context) }
    }

    /// Gives bytes to the channel, which sends them at the next `flush`.
    func queue(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
        socket.noteQueued()
        context.write(wrapOutboundOut(bytes), promise: nil)
    }

    func flush() { flush(all: false) }

    /// Writes all answers of a batch at once. A large batch is sent in slices, one in each turn,
    /// because the kernel copies all of a write at once.
    func flush(all: Bool) {
        willFlush = false
        guard let context else { return }
        let wasFull = !hasRoom
        if !all, outgoing.readableBytes > FairnessQuota.wholeBytesMax,
            let slice = outgoing.readSlice(length: FairnessQuota.sliceBytesMax)
        {
            queue(slice, context)
            context.flush()
            return waitForTurn()
        }
        socket.send(&outgoing, on: context.channel)
        if outgoing.readableBytes > 0 { queueOutgoing(context) }
        if socket.mayHaveQueued { context.flush() }
        // If the socket took everything, the memory is not shared any more and is used again.
        if outgoing.readableBytes == 0 {
            if outgoing.storageCapacity <= Self.keptBytesMax {
                outgoing.clear()
            } else {
                outgoing = ByteBuffer()
            }
        }
        share.endBatch()
        foreign?.checkRoom()
        if wasFull { advance() }
    }
}
