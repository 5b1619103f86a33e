package import ClientPort
internal import HTTPServer
package import NIOCore
internal import RouteServer

/// Serves the HTTP/2 connections of one event loop.
package final class GRPCService {
    /// The first bytes of each HTTP/2 connection.
    package static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)

    /// The most that is read from one connection in a turn.
    private static let readBytesMax = 32 << 10
    /// The kernel would queue megabytes of a large response ahead of a watch's next event.
    static let kernelUnsentBytesMax = 256 << 10

    private let loop: ClientLoop
    private let settings: GRPCSettings
    private let methods: MethodTable
    private let memory: CallMemory

    /// - Parameter methods: by path, such as `/etcdserverpb.KV/Put`. The health service is added.
    package init(loop: ClientLoop, settings: GRPCSettings, methods: [String: Method]) {
        (self.loop, self.settings) = (loop, settings)
        self.methods = MethodTable(methods, meter: settings.meter)
        memory = CallMemory(settings)
    }

    /// Serves a connection whose TLS handshake, if any, is complete.
    package func accept(_ channel: any Channel, isSecure: Bool, _ choice: ProtocolChoice) throws {
        try channel.syncOptions?.setOption(
            .recvAllocator,
            value: AdaptiveRecvByteBufferAllocator(
                minimum: 512, initial: 2048, maximum: Self.readBytesMax))
        channel.limitUnsentBytes(to: Self.kernelUnsentBytesMax)
        let routes = choice == .grpc ? nil : loop.service(RouteService.self)
        let session = GRPCSession(
            choice == .routes ? MethodTable(refusing: .portWithoutGRPC) : methods, settings, memory,
            isSecure: isSecure,
            commonName: isSecure ? settings.commonName?(channel) : nil,
            routes: routes.map { .init(service: $0, channel: channel, isSecure: isSecure) })
        session.address = channel.callerAddress
        try channel.pipeline.syncOperations.addHandler(
            GRPCConnection(loop, session, isSecure: isSecure))
    }

    /// Reports to the client that the port is full, and closes the channel.
    package func refuse(_ channel: any Channel) throws {
        let text =
            "\(loop.counts.limit) connections are open, the most this member takes "
            + "(\(loop.counts.cause)); try again later, or another one"
        try channel.pipeline.syncOperations.addHandler(
            GRPCRefusal(CallStatus(code: 14, message: text), isAlone: true))
    }

    /// Must be called about once a second.
    package func releaseUnusedMemory() { memory.releaseSpares() }
}
