internal import NIOCore
internal import NIOSSL
internal import NIOTLS

/// Follows the handshake of an accepted connection, and passes nothing on unless the caller's
/// certificate meets the port's rules. Ports without such rules do not have this handler.
final class AdmissionHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let security: PortSecurity
    private let credentials: Credentials
    private var isAdmitted = false

    init(_ security: PortSecurity, _ credentials: Credentials) {
        (self.security, self.credentials) = (security, credentials)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // A request may arrive together with the end of the handshake.
        if isAdmitted { context.fireChannelRead(data) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent { decide(context) }
        context.fireUserInboundEventTriggered(event)
    }

    private func decide(_ context: ChannelHandlerContext) {
        guard let peer = CertificateFacts(peerOf: context.channel) else {
            return refuse(.noCertificate, context)
        }
        if let objection = credentials.objection(to: peer) {
            return refuse(.badCertificate(peer.description, [objection]), context)
        }
        isAdmitted = true
    }

    private func refuse(_ rule: HandshakeFault.Rule, _ context: ChannelHandlerContext) {
        security.logRefusal(HandshakeFault(rule, host: nil, credentials.files), context.channel)
        context.close(promise: nil)
    }
}
