import ClientPort
import GRPCServer
import NIOCore
import V3Model

/// Counts the calls of one port that have ended and are still in memory.
final class CallCensus {
    fileprivate(set) var endedCount = 0
}

/// One call of the v3 API, in the place of gRPC's. Its responses wait until the client reads them.
final class SimulatedCall: Call {
    let metadata: CallMetadata
    var isShortOfMemory = false
    var mayCommit = false
    var presence = CallerPresence()
    var isReadingPaused = false
    /// With more unread bytes, the call is not writable.
    var windowBytes = Int.max
    private(set) var status: CallStatus?

    private let census: CallCensus
    private var onEnd: ((SimulatedCall) -> Void)?
    private var handler: (any CallHandler)?
    private var requests: [[UInt8]] = []
    private var responses: [MessagePieces] = []
    private var unreadBytes = 0

    init(_ metadata: CallMetadata, _ census: CallCensus, onEnd: @escaping (SimulatedCall) -> Void) {
        (self.metadata, self.census, self.onEnd) = (metadata, census, onEnd)
    }

    deinit { if isCounted { census.endedCount -= 1 } }

    /// The server lets go of the streams that require a leader only once a second.
    private var isCounted: Bool { !isOpen && !metadata.requiresLeader }

    // MARK: The server's side

    var isOpen: Bool { status == nil }
    var isWritable: Bool { isOpen && unreadBytes <= windowBytes }

    func send(size: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
        var bytes = [UInt8](repeating: 0, count: size)
        bytes.withUnsafeMutableBytes(fill)
        let whole: MessagePieces = { [bytes] buffer, _ in
            buffer.writeBytes(bytes)
            return false
        }
        send(size: size, pieces: whole)
    }

    func send(size: Int, pieces: @escaping MessagePieces) {
        guard isOpen else { return }
        responses.append(pieces)
        unreadBytes += size
    }

    func limitStall() {}

    func finish(_ status: CallStatus) {
        guard isOpen else { return }
        self.status = status
        if isCounted { census.endedCount += 1 }
        presence.callEnded()
        handler.take()?.ended()
        onEnd.take()?(self)
    }

    func stop() { handler?.stop() }

    // MARK: The client's side

    var isOK: Bool { status == .ok }

    func failed(with error: V3Error) -> Bool { status?.message == error.message }

    func start(_ method: Method, _ request: [UInt8]) {
        switch method {
        case .unary(let serve): request.withUnsafeBytes { serve(self, $0) }
        case .streaming(let open):
            let handler = open(self)
            guard isOpen else { return handler.ended() }
            (self.handler, requests) = (handler, [request])
            passRequests()
        }
    }

    func write(_ request: some WireMessage) {
        requests.append(request.encoded())
        passRequests()
    }

    /// Takes all responses. One that cannot be decoded is missing.
    func read<Response: WireMessage>(_ type: Response.Type) -> [Response] {
        let wasBlocked = !isWritable
        let messages = exchange(&responses, with: []).compactMap { pieces -> Response? in
            var buffer = ByteBuffer()
            while pieces(&buffer, isShortOfMemory) {}
            return try? Response.decode(Array(buffer.readableBytesView))
        }
        unreadBytes = 0
        if wasBlocked { handler?.becameWritable() }
        passRequests()
        return messages
    }

    func cancel() { finish(CallStatus(code: V3Error.canceled.code, message: "")) }

    private func passRequests() {
        while !isReadingPaused, let handler, !requests.isEmpty {
            requests.removeFirst().withUnsafeBytes { handler.receive($0) }
        }
    }
}
