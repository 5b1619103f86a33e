internal import NIOCore
internal import NIOTLS
internal import NameLookup

/// Follows the handshake of an accepted connection, and passes nothing on unless the caller's
/// certificate meets the port's rules. Ports without such rules do not have this handler.
final class AdmissionHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    private enum State {
        case handshaking
        /// Names are being looked up. The socket is not read meanwhile, which bounds `held`.
        case deciding
        case admitted
        case refused
    }

    private enum Input {
        case bytes(NIOAny)
        case event(Any)
    }

    private let security: PortSecurity
    private let credentials: Credentials
    private var state = State.handshaking
    /// A request may arrive together with the end of the handshake.
    private var held: [Input] = []
    private var isReadPending = false

    init(_ security: PortSecurity, _ credentials: Credentials) {
        (self.security, self.credentials) = (security, credentials)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch state {
        case .admitted: context.fireChannelRead(data)
        case .deciding: held.append(.bytes(data))
        case .handshaking, .refused: break
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent { decide(context) }
        guard state != .deciding else { return held.append(.event(event)) }
        context.fireUserInboundEventTriggered(event)
    }

    func read(context: ChannelHandlerContext) {
        if state == .deciding { isReadPending = true } else { context.read() }
    }

    func channelInactive(context: ChannelHandlerContext) {
        (state, held) = (.refused, [])
        context.fireChannelInactive()
    }

    private func decide(_ context: ChannelHandlerContext) {
        guard let peer = CertificateFacts(peerOf: context.channel) else {
            return refuse(.noCertificate, context)
        }
        if let objection = credentials.files.objection(toNamesOf: peer) {
            return refuse(.badCertificate(peer.description, [objection]), context)
        }
        // A caller on a unix socket has no address.
        guard credentials.files.checksCallerAddress, context.localAddress?.protocol != .unix else {
            return admit(context)
        }
        guard let caller = CallerAddress(of: context.channel) else {
            return refuse(.other("its address is unknown"), context)
        }
        state = .deciding
        caller.verdict(on: peer, context.eventLoop).assumeIsolated().whenSuccess { verdict in
            guard self.state == .deciding else { return }
            guard verdict != .named else { return self.admit(context) }
            let objection = self.objection(to: caller, verdict)
            self.refuse(.badCertificate(peer.description, [objection]), context)
        }
    }

    private func objection(to caller: CallerAddress, _ verdict: CallerAddress.Verdict) -> String {
        var doubt = ""
        if case .undecided(let error) = verdict { doubt = ". DNS may be the cause (\(error))" }
        let alternative =
            credentials.files.port == .peer ? ", or set --peer-skip-client-san-verification" : ""
        return "is not for \(caller.text), the address that it calls from, which etcd 3 requires: "
            + "have it issued for that address\(alternative)\(doubt)"
    }

    private func admit(_ context: ChannelHandlerContext) {
        let inputs = held
        (state, held) = (.admitted, [])
        for input in inputs where state == .admitted {
            switch input {
            case .bytes(let data): context.fireChannelRead(data)
            case .event(let event): context.fireUserInboundEventTriggered(event)
            }
        }
        guard state == .admitted else { return }
        if !inputs.isEmpty { context.fireChannelReadComplete() }
        if isReadPending { context.read() }
    }

    private func refuse(_ rule: HandshakeError.Rule, _ context: ChannelHandlerContext) {
        (state, held) = (.refused, [])
        security.logRefusal(HandshakeError(rule, host: nil, credentials.files), context.channel)
        context.close(promise: nil)
        // The TLS handler waits for the caller's close_notify.
        if isReadPending { context.read() }
    }
}
