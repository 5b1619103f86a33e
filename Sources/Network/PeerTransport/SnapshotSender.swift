internal import Addresses
internal import Logging
internal import LogOutput
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import RaftModel
internal import Sockets

/// Sends one snapshot to a peer: see `SnapshotTransfer`. Runs on the event loop, and reads the file
/// on the threads of a pool.
final class SnapshotSender: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    private let transport: PeerTransport
    private let message: Message
    private let source: any SnapshotSource
    private let url: EndpointURL
    private var channel: (any Channel)?
    /// Where the next piece begins.
    private var offset = 0
    private var movedAt = NIODeadline.now()
    private var nextPieceAt = NIODeadline.now()
    private var status: UInt = 0
    private var text = ByteBuffer()
    private(set) var isOver = false

    /// How much of a refusal's text is read.
    private static let textBytesMax = 4096

    init(
        _ transport: PeerTransport, _ message: Message, _ source: any SnapshotSource,
        to url: EndpointURL
    ) {
        self.transport = transport
        self.message = message
        self.source = source
        self.url = url
    }

    /// Asks the peer first how much of the file it has. Starts at byte 0 if the peer does not say.
    func start() {
        guard !isForEtcd3 else { return connect() }
        let timing = transport.configuration.timing
        transport.client.get(
            "\(SnapshotTransfer.path)?\(source.identity)", from: url,
            timeout: min(timing.dialTimeout, timing.snapshotAnswerMax)
        ).assumeIsolated().whenComplete { [self] result in
            guard !isOver else { return }
            // Sending now would repeat the bytes that it has.
            if case .success(let answer) = result, answer.status == 503 { return askAgain() }
            movedAt = .now()
            if case .success(let answer) = result, answer.status == 200,
                let there = Int(String(decoding: answer.body.dropLast(), as: UTF8.self)),
                (0...source.sizeBytes).contains(there)
            {
                offset = there
            }
            connect()
        }
    }

    /// The receiver checks an earlier part. A failure would count against the file.
    private func askAgain() {
        transport.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(200)) { [self] in
            if !isOver { start() }
        }
    }

    private func connect() {
        let from = offset > 0 ? ", from byte \(offset) on," : ""
        transport.logger.info(
            """
            sending the snapshot at index \(index) (\(source.sizeBytes) bytes)\(from) \
            to \(message.to)
            """)
        let (timing, tls) = (transport.configuration.timing, transport.configuration.tls)
        // The kernel's limit also ends a connection whose receiver waits for its disk.
        Dialer(eventLoop: transport.eventLoop, security: tls, silenceMax: timing.snapshotSilenceMax)
            .connect(to: url, timeout: timing.dialTimeout)
            .assumeIsolated().whenComplete { [self] result in
                switch result {
                case .success(let channel): connected(channel)
                case .failure(let error):
                    transport[member: message.to]?.urls.failed(url)
                    end(DialError.text(of: error))
                }
            }
    }

    private var isForEtcd3: Bool { message.snapshot?.data.isEmpty == false }
    private var index: UInt64 { message.snapshot?.metadata.index ?? 0 }

    private func connected(_ channel: any Channel) {
        guard !isOver else { return channel.close(promise: nil) }
        self.channel = channel
        do {
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            try channel.pipeline.syncOperations.addHandler(self)
        } catch {
            return end("\(error)")
        }
        let size = message.encodedSize
        var front = channel.allocator.buffer(capacity: 8 + size)
        front.writeInteger(UInt64(size))
        front.write(bytesMax: size) { message.encode(into: &$0) }
        let path = isForEtcd3 ? SnapshotTransfer.etcdPath : SnapshotTransfer.path
        var head = HTTPRequestHead.outgoing(
            .POST, path, at: url, headers: transport.requestHeaders)
        head.headers.add(
            name: "Content-Length", value: "\(8 + size + source.sizeBytes - offset)")
        head.headers.add(name: SnapshotTransfer.identityHeader, value: source.identity)
        head.headers.add(name: SnapshotTransfer.offsetHeader, value: "\(offset)")
        head.headers.add(name: "Content-Type", value: "application/octet-stream")
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        write(.body(.byteBuffer(front)), to: channel)
    }

    private func write(_ part: HTTPClientRequestPart, to channel: any Channel) {
        channel.writeAndFlush(part).assumeIsolated().whenComplete { [self] result in
            movedAt = .now()
            switch result {
            case .success: waitForTurn()
            case .failure(let error): end(DialError.text(of: error))
            }
        }
    }

    /// The kernel has the last piece. Keeps to the rate before the next one.
    private func waitForTurn() {
        let now = NIODeadline.now()
        guard offset < source.sizeBytes, now < nextPieceAt else { return sendNext() }
        _ = transport.eventLoop.assumeIsolated().scheduleTask(deadline: nextPieceAt) { [self] in
            sendNext()
        }
    }

    private func sendNext() {
        guard !isOver, let channel else { return }
        guard offset < source.sizeBytes else {
            return channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
        }
        let (source, start) = (source, offset)
        let count = min(SnapshotTransfer.pieceBytes, source.sizeBytes - start)
        let allocator = channel.allocator
        SnapshotTransfer.threads.runIfActive(eventLoop: transport.eventLoop) {
            var piece = allocator.buffer(capacity: count)
            try piece.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { memory in
                try source.read(
                    into: UnsafeMutableRawBufferPointer(rebasing: memory.prefix(count)), at: start)
            }
            return piece
        }.assumeIsolated().whenComplete { [self] (result: Result<ByteBuffer, any Error>) in
            guard !isOver else { return }
            switch result {
            case .success(let piece) where piece.readableBytes == count:
                offset += count
                let rate = Int64(transport.configuration.bounds.snapshotBytesPerSecond)
                nextPieceAt = .now() + .nanoseconds(Int64(count) * 1_000_000_000 / rate)
                write(.body(.byteBuffer(piece)), to: channel)
            case .success: end("the file has become shorter")
            case .failure(let error): end("\(error)")
            }
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        movedAt = .now()
        switch unwrapInboundIn(data) {
        case .head(let head): status = UInt(head.status.code)
        case .body(var bytes):
            guard text.readableBytes < Self.textBytesMax else { return }
            text.writeBuffer(&bytes)
        case .end:
            guard status != 204 else { return end(nil) }
            let line = String(buffer: text).prefix { !$0.isNewline }
            end("it answered \(status): \(line)")
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        end("the connection was closed")
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        end(DialError.text(of: error))
    }

    /// Ends a transfer without progress. The last answer may take long, as the receiver reads the
    /// whole file again.
    func tick(now: NIODeadline) {
        let timing = transport.configuration.timing
        let isWritten = offset == source.sizeBytes
        let limit = isWritten ? timing.snapshotAnswerMax : timing.snapshotSilenceMax
        if now - movedAt > limit {
            end("no progress for \((now - movedAt).nanoseconds / 1_000_000_000) s")
        }
    }

    func stop() {
        isOver = true
        channel?.close(promise: nil)
    }

    /// - Parameter problem: nil if the peer has accepted the snapshot.
    private func end(_ problem: String?) {
        guard !isOver else { return }
        isOver = true
        channel?.close(promise: nil)
        if let problem {
            transport.logger.warning(
                "cannot send the snapshot at index \(index) to \(message.to): \(problem)")
        } else {
            transport.logger.info("\(message.to) has accepted the snapshot at index \(index)")
        }
        let member = message.to
        transport.notify { $0.snapshotFinished(member, succeeded: problem == nil) }
    }
}
