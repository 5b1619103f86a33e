internal import Addresses
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1
internal import Sockets

/// A connection to a member, used by one client connection at a time or idle in the pool.
///
///     idle ──begin──▶ in use ──answer complete, keep-alive on both sides──▶ idle
///                       └──────anything else──▶ closed
final class BackendConnection: ChannelDuplexHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundIn = Never
    typealias OutboundOut = HTTPClientRequestPart

    let url: EndpointURL
    private let pool: BackendPool
    private var context: ChannelHandlerContext?
    private var user: FrontHandler?
    /// The channel requested a read that was postponed.
    private var isReadHeld = false
    /// Whether the whole request was sent.
    private var isRequestOver = false
    private var mayBeKept = false
    private var hasOutputEnded = false
    private(set) var isReused = false
    private(set) var idleSince: Int64 = 0
    private var lastRead = NIODeadline.now()
    /// The bytes of the body that were written, less those that wait, when that last grew.
    private var progress = (bytes: Int.min, at: NIODeadline.now())
    private var writtenBytes = 0

    init(_ url: EndpointURL, _ pool: BackendPool) { (self.url, self.pool) = (url, pool) }

    /// Adds the handlers to an established connection.
    func install(on channel: any Channel) throws {
        let unsentMax = ProxyConfiguration.unsentBytesMax
        try channel.syncOptions?.setOption(
            .writeBufferWaterMark, value: .init(low: unsentMax / 2, high: unsentMax))
        if pool.hasMemoryLimit {
            // The kernel would grow the buffer to megabytes. It doubles this size.
            try channel.syncOptions?.setOption(.socketOption(.so_rcvbuf), value: .init(unsentMax))
            // A channel keeps a buffer for each read of a turn, also while it is idle.
            try channel.syncOptions?.setOption(.maxMessagesPerRead, value: 1)
            try channel.syncOptions?.setOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(
                    minimum: 64, initial: 2048, maximum: 16 << 10))
        }
        var framing = HTTPRequestEncoder.Configuration()
        framing.automaticallySetFramingHeaders = false
        try channel.pipeline.syncOperations.addHandlers(
            HTTPRequestEncoder(configuration: framing),
            ByteToMessageHandler(HTTPResponseDecoder(leftOverBytesStrategy: .dropBytes)),
            self)
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    // MARK: - From the client connection

    var isWritable: Bool { context?.channel.isWritable ?? true }

    func begin(_ head: HTTPRequestHead, for user: FrontHandler) {
        precondition(self.user == nil, "one request at a time")
        self.user = user
        (isRequestOver, mayBeKept) = (false, false)
        lastRead = .now()
        (progress, writtenBytes) = ((.min, lastRead), 0)
        write(.head(head))
        resumeReading()
    }

    func send(_ bytes: ByteBuffer) {
        writtenBytes += bytes.readableBytes
        write(.body(.byteBuffer(bytes)))
    }

    func endRequest() {
        (isRequestOver, lastRead) = (true, .now())
        write(.end(nil))
    }

    private func write(_ part: HTTPClientRequestPart) {
        context?.write(wrapOutboundOut(part), promise: nil)
    }

    func flush() { context?.flush() }

    /// Closes the sending side after a whole request.
    func endOutput() {
        guard isRequestOver, !exchange(&hasOutputEnded, with: true) else { return }
        flush()
        context?.close(mode: .output, promise: nil)
    }

    /// Resumes reading if the client connection accepts more data.
    func resumeReading() {
        guard isReadHeld, user?.canTake ?? true else { return }
        isReadHeld = false
        lastRead = .now()
        context?.read()
    }

    /// Closes the connection because the rest of the answer is not needed.
    func abandon() {
        user = nil
        close()
    }

    func becomeIdle(at now: Int64) { (idleSince, isReused) = (now, true) }

    func close() {
        pool.closed(self)
        context?.close(promise: nil)
    }

    var isOpen: Bool { context?.channel.isActive ?? false }

    /// Returns which timeout has passed, as text, or nil.
    func overdue(write writeMax: TimeAmount?, read readMax: TimeAmount?) -> String? {
        guard let context, user != nil else { return nil }
        let now = NIODeadline.now()
        let channel = context.channel
        let takenBytes = writtenBytes - channel.undeliveredBytes
        if takenBytes > progress.bytes || channel.queuedBytes == 0 { progress = (takenBytes, now) }
        if let writeMax, now - progress.at > writeMax {
            return "it accepted no request data for \(Self.text(writeMax)) (--proxy-write-timeout)"
        }
        if let readMax, !isReadHeld, isRequestOver, now - lastRead > readMax {
            return "it sent nothing for \(Self.text(readMax)) (--proxy-read-timeout)"
        }
        return nil
    }

    private static func text(_ time: TimeAmount) -> String {
        "\(time.nanoseconds / 1_000_000) ms"
    }

    // MARK: - From the channel

    func read(context: ChannelHandlerContext) {
        if user?.canTake ?? true {
            context.read()
        } else {
            isReadHeld = true
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        lastRead = .now()
        guard let user else { return close() }
        switch unwrapInboundIn(data) {
        case .head(let head):
            mayBeKept = head.isKeepAlive
            user.answerBegan(head)
        case .body(let bytes): user.answerWentOn(bytes)
        case .end:
            self.user = nil
            let isKept = mayBeKept && isRequestOver && !hasOutputEnded && context.channel.isActive
            if isKept { pool.giveBack(self) } else { close() }
            user.answerEnded()
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        user?.flush()
        context.fireChannelReadComplete()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        user?.memberTakesMore()
        context.fireChannelWritabilityChanged()
    }

    func channelInactive(context: ChannelHandlerContext) {
        pool.closed(self)
        lose("it ended the connection")
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        switch error {
        case HTTPParserError.invalidEOFState: lose("it ended the connection")
        case let error as HTTPParserError: lose("its answer is not HTTP: \(error)")
        default: lose(DialError.text(of: error))
        }
        close()
    }

    private func lose(_ problem: String) {
        guard let user else { return }
        self.user = nil
        user.memberLost(problem)
    }

    /// Closes the connection and reports the member as lost.
    func giveUp(_ problem: String) {
        lose(problem)
        close()
    }
}
