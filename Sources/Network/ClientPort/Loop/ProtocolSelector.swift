internal import HTTPServer
internal import MemberEngine
internal import NIOCore
internal import Platform

/// Reads the first bytes of a connection, and passes the connection to the protocol whose preface
/// they are. The first protocol gets all other connections.
///
/// It holds a slot until then, so the limits and the stop also apply to a silent client.
final class ProtocolSelector: ChannelInboundHandler, RemovableChannelHandler, PortConnection {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    /// The time that a refused client gets for its handshake.
    private static let refusalTimeout = Duration.seconds(2)

    private let loop: ClientLoop
    private let prefaces: [[UInt8]]
    private let isRefused: Bool
    private let select: (Int) throws -> Void
    private var entry: (context: ChannelHandlerContext, ticket: Ticket)?
    private var received = ByteBuffer()
    /// TLS can wait for the client, which must not make room twice.
    private var isClosing = false
    /// When the connection was accepted, and then when its first byte came.
    private var since = MachineClock.monotonicNanoseconds

    /// - Parameters:
    ///   - isRefused: the port is full, and `select` only says so.
    ///   - select: adds the handlers of the protocol with this index.
    init(
        _ loop: ClientLoop, _ prefaces: [[UInt8]], isRefused: Bool,
        select: @escaping (Int) throws -> Void
    ) {
        (self.loop, self.prefaces, self.isRefused, self.select) = (
            loop, prefaces, isRefused, select
        )
    }

    /// Returns the index of the protocol, or nil if that needs more bytes.
    static func match(_ bytes: some Collection<UInt8>, _ prefaces: [[UInt8]]) -> Int? {
        let others = prefaces.indices.dropFirst()
        if let index = others.first(where: { bytes.starts(with: prefaces[$0]) }) { return index }
        return others.contains { prefaces[$0].starts(with: bytes) } ? nil : 0
    }

    func handlerAdded(context: ChannelHandlerContext) {
        entry = (context, loop.add(self, isCounted: !isRefused))
        if loop.isStopping { cut() }
    }

    func handlerRemoved(context: ChannelHandlerContext) { freeSlot() }

    private func freeSlot() {
        if let ticket = entry.take()?.ticket { loop.remove(next: ticket) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard entry != nil else { return context.fireChannelRead(data) }
        if received.readableBytes == 0 { since = MachineClock.monotonicNanoseconds }
        received.writeImmutableBuffer(unwrapInboundIn(data))
        guard let index = Self.match(received.readableBytesView, prefaces) else { return }
        freeSlot()
        do { try select(index) } catch { return context.close(promise: nil) }
        context.fireChannelRead(wrapInboundOut(received))
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { cut() }

    // MARK: - PortConnection

    var slot: UInt32 { (entry?.ticket ?? .unanswered).connection }
    var channel: (any Channel)? { entry?.context.channel }
    var descriptor: CInt? { nil }
    var idleSince: Int64? { received.readableBytes == 0 && !isRefused && !isClosing ? since : nil }

    // The selector has no output.
    func flush() {}
    func runTurn() -> Int { 0 }

    func checkTimeouts(now: Int64) {
        let timeout = isRefused ? Self.refusalTimeout : loop.limits.headTimeout
        if isRefused || received.readableBytes > 0, now - since > timeout.inNanoseconds { cut() }
    }

    func stop() { cut() }
    func evict() { cut() }

    func cut() {
        isClosing = true
        entry?.context.close(promise: nil)
    }
}
