internal import Cluster
internal import Logging
internal import LogOutput
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import RaftModel

/// Receives one snapshot from a peer: see `SnapshotTransfer`. Runs on the event loop, and calls the
/// sink on the threads of a pool, one call at a time.
final class SnapshotReception {
    private enum Stage {
        /// The message is incomplete.
        case message(ByteBuffer)
        case file(Message, any SnapshotSink)
        /// The answer is decided. Later input is dropped.
        case over
    }

    private let transport: PeerTransport
    private let request: PeerServerConnection.SnapshotRequest
    private var stage = Stage.message(ByteBuffer())
    private var waiting: [ByteBuffer] = []
    private var waitingBytes = 0
    private var isWriting = false
    /// The sender. It can start another snapshot when this one has released the sink.
    private var peer: MemberID?
    private var hasEnded = false
    private var isCutOff = false
    private var isMemoryChecked = false
    private let answer: (PeerResponse) -> Void
    private let reads: (Bool) -> Void
    private var isReading = true

    /// - Parameters:
    ///   - reads: turns reading from the socket on or off.
    ///   - answer: called once, unless the connection is closed first. A refusal is sent at once,
    ///     so that the sender can stop.
    init(
        _ transport: PeerTransport, _ request: PeerServerConnection.SnapshotRequest,
        reads: @escaping (Bool) -> Void, answer: @escaping (PeerResponse) -> Void
    ) {
        (self.transport, self.request) = (transport, request)
        (self.reads, self.answer) = (reads, answer)
    }

    /// Whether the disk is busy. The socket may be silent because it is not read.
    var isWorking: Bool { isWriting }

    func receive(_ bytes: ByteBuffer) {
        switch stage {
        case .over: break
        case .message(var head):
            var bytes = bytes
            // A second reference would make each piece copy the whole buffer.
            stage = .over
            head.writeBuffer(&bytes)
            stage = .message(head)
            readMessage(head)
        case .file:
            waiting.append(bytes)
            waitingBytes += bytes.readableBytes
            work()
        }
        setReading(waitingBytes < SnapshotTransfer.waitingBytesMax)
    }

    private func setReading(_ wanted: Bool) {
        guard wanted != isReading, !isCutOff else { return }
        isReading = wanted
        reads(wanted)
    }

    private func readMessage(_ head: ByteBuffer) {
        var rest = head
        guard let size = rest.readInteger(as: UInt64.self) else { return }
        let bounds = transport.configuration.bounds
        let sizeMax = request.isOfEtcd3 ? bounds.postBytesMax : SnapshotTransfer.messageBytesMax
        guard size <= UInt64(sizeMax) else {
            return refuse(.badRequest, "the message before the snapshot is too long")
        }
        if !exchange(&isMemoryChecked, with: true),
            let shortage = transport.configuration.memoryRefusal(messageBytes: Int(size))
        {
            return refuse(.serviceUnavailable, shortage)
        }
        guard let bytes = rest.readSlice(length: Int(size)) else { return }
        let decoded = bytes.withUnsafeReadableBytes { try? Message.decode($0) }
        guard let message = decoded, message.kind == .snapshot,
            message.snapshot?.data.isEmpty == !request.isOfEtcd3
        else {
            return refuse(.badRequest, "the body does not begin with the snapshot's message")
        }
        let local = transport.configuration.member
        guard MessageCheck.check(message, local: local, peer: nil) == .deliver,
            transport.standing(of: message.from) != .removed,
            transport.acceptsPosts(from: message.from)
        else {
            transport.refused(message)
            return refuse(.preconditionFailed, "the message is not from a member to this one")
        }
        guard transport.hasRoomForSnapshot(from: message.from) else {
            return refuse(.serviceUnavailable, "busy with other snapshots")
        }
        let part = SnapshotPart(
            identity: request.identity, offset: request.offset,
            sizeBytes: max(0, request.offset + request.bodyBytes - 8 - Int(size)))
        switch transport.sink(for: message, part) {
        case .refuse(let reason): refuse(.internalServerError, reason)
        case .accept(let sink):
            stage = .file(message, sink)
            transport.receivingFrom.append(message.from)
            peer = message.from
            if rest.readableBytes > 0 { receive(rest) }
        }
    }

    private func refuse(_ status: HTTPResponseStatus, _ text: String) {
        transport.logger.warning("refused a snapshot: \(text)")
        stage = .over
        answer(.error(status, text))
    }

    /// The body is complete.
    func end() {
        hasEnded = true
        switch stage {
        case .over: break
        case .message: refuse(.badRequest, "the snapshot ends before its message does")
        case .file: work()
        }
    }

    private func work() {
        guard !isWriting, case .file(let message, let sink) = stage else { return }
        guard !waiting.isEmpty else {
            if hasEnded { finish(message, sink) } else if isCutOff { suspend(sink) }
            return
        }
        let pieces = waiting
        waiting = []
        run {
            for piece in pieces { try piece.withUnsafeReadableBytes { try sink.append($0) } }
        } then: { [self] result in
            waitingBytes -= pieces.reduce(0) { $0 + $1.readableBytes }
            if case .failure(let error) = result { return abandon(sink, "\(error)") }
            setReading(waitingBytes < SnapshotTransfer.waitingBytesMax)
            work()
        }
    }

    private func finish(_ message: Message, _ sink: any SnapshotSink) {
        run {
            try sink.finish()
        } then: { [self] result in
            switch result {
            case .success:
                releaseSender()
                stage = .over
                // Delivered even if the connection is closed, as the file is complete.
                if !isCutOff { answer(PeerResponse(.noContent)) }
                transport.deliver([message], from: message.from)
            case .failure(let error): abandon(sink, "\(error)")
            }
        }
    }

    private func abandon(_ sink: any SnapshotSink, _ problem: String) {
        transport.logger.error("cannot receive a snapshot: \(problem)")
        stage = .over
        (waiting, waitingBytes) = ([], 0)
        run {
            sink.abandon()
        } then: { [self] _ in
            releaseSender()
        }
        guard !isCutOff else { return }
        answer(.error(.internalServerError, problem))
        setReading(true)
    }

    /// The connection is closed. Writes what was received, so that the next one can continue there.
    func close() {
        isCutOff = true
        work()
    }

    private func suspend(_ sink: any SnapshotSink) {
        stage = .over
        run {
            sink.suspend()
        } then: { [self] _ in
            releaseSender()
        }
    }

    private func releaseSender() { transport.receivingFrom.removeAll { $0 == peer } }

    private func run(
        _ body: @escaping @Sendable () throws -> Void,
        then: @escaping (Result<Void, any Error>) -> Void
    ) {
        isWriting = true
        SnapshotTransfer.threads.runIfActive(eventLoop: transport.eventLoop, body)
            .assumeIsolated().whenComplete { [self] result in
                isWriting = false
                then(result)
            }
    }
}
