internal import NIOCore
internal import NIOSSL
internal import NIOTLS

/// Follows the TLS handler: limits the duration of the handshake, logs why one failed, and replaces
/// TLS errors by readable ones for the handlers after it.
final class HandshakeHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let security: PortSecurity
    private let credentials: Credentials
    /// The host that was called, or nil for an accepted connection.
    private let host: String?
    private let comparesName: Bool
    private let plain: PlainHTTPGuard?
    private let timeout: TimeAmount
    private var promise: EventLoopPromise<Void>?
    private var timer: Scheduled<Void>?
    private var isOver = false
    /// The handshake has succeeded, but the other side is refused.
    private var isRefused = false
    /// The reason of `ChainVerifier`. BoringSSL's error only says that the chain was refused.
    private var chainObjection: String?

    /// For an accepted connection.
    init(
        _ security: PortSecurity, _ credentials: Credentials, guarding plain: PlainHTTPGuard,
        timeout: TimeAmount
    ) {
        (self.security, self.credentials, self.timeout) = (security, credentials, timeout)
        (host, comparesName, self.plain) = (nil, false, plain)
    }

    /// For a connection to `host`. The promise completes with the handshake.
    ///
    /// - Parameter comparesName: whether this handler has to check the host name, because the
    ///   context does not.
    init(
        _ security: PortSecurity, _ credentials: Credentials, calling host: String,
        comparesName: Bool, _ promise: EventLoopPromise<Void>, timeout: TimeAmount
    ) {
        (self.security, self.credentials, self.timeout) = (security, credentials, timeout)
        (self.host, self.comparesName, self.promise, plain) = (host, comparesName, promise, nil)
    }

    /// The callback for the TLS handler, or nil if BoringSSL verifies chains.
    var chainVerification: NIOSSLCustomVerificationCallback? {
        let files = credentials.files
        let isVerified = host == nil ? files.requiresClientCertificate : !files.isSelfSigned
        guard isVerified, let verifier = credentials.verifier else { return nil }
        return { [self] chain, promise in
            let verdict = verifier.verdict(on: chain, ofServer: host != nil)
            if case .refused(let objection) = verdict { chainObjection = objection }
            promise.succeed(verdict == .trusted ? .certificateVerified : .failed)
        }
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let channel = context.channel
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: timeout) { [weak self] in
            guard let self, !isOver else { return }
            fail(.timedOut, channel)
            channel.close(promise: nil)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { fail(.ended, context.channel) }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent {
            if let refusal = refusalOfServer(context) ?? refusalOfCaller(context) {
                isRefused = true
                fail(refusal, context.channel)
                return context.close(promise: nil)
            }
            end()
            promise?.succeed()
            promise = nil
        }
        context.fireUserInboundEventTriggered(event)
    }

    /// A request may arrive together with the end of the handshake.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if !isRefused { context.fireChannelRead(data) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        fail(.ended, context.channel)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // HTTP messages have a length, so a missing close_notify cannot truncate one unnoticed.
        if case NIOSSLError.uncleanShutdown = error { return }
        guard error is NIOSSLError || error is NIOSSLExtraError || error is BoringSSLError else {
            return context.fireErrorCaught(error)
        }
        let fault = fault(error, context)
        guard isOver else { return fail(fault, context.channel) }
        // In TLS 1.3 the caller's handshake ends before the other side verifies its certificate.
        context.fireErrorCaught(fault)
    }

    /// Returns why the server that was called is refused although its certificate is trusted.
    private func refusalOfServer(_ context: ChannelHandlerContext) -> HandshakeError? {
        // The rules of a client port are about clients, and not about the members behind a proxy.
        let files = credentials.files
        let isRestricted = files.port == .peer && files.restrictsNames
        guard let host, comparesName || isRestricted else { return nil }
        guard let peer = CertificateFacts(peerOf: context.channel),
            !comparesName || peer.isFor(host)
        else { return fault(NIOSSLExtraError.failedToValidateHostname, context) }
        guard isRestricted, let objection = files.objection(toNamesOf: peer) else { return nil }
        return HandshakeError(.badCertificate(peer.description, [objection]), host: host, files)
    }

    /// BoringSSL verifies no certificate when a session is resumed, so it may have expired since.
    private func refusalOfCaller(_ context: ChannelHandlerContext) -> HandshakeError? {
        guard host == nil, credentials.files.requiresClientCertificate,
            let leaf = try? context.pipeline.syncOperations.nioSSL_peerCertificate(),
            Int64(leaf.notValidAfter) < security.sessionClock()
        else { return nil }
        let who = (try? CertificateFacts(leaf))?.description ?? "not legible"
        let problem = HandshakeError.expiry(at: Int64(leaf.notValidAfter))
        return HandshakeError(.badCertificate(who, [problem]), host: nil, credentials.files)
    }

    private func fault(_ error: any Error, _ context: ChannelHandlerContext) -> HandshakeError {
        let peer = CertificateFacts(peerOf: context.channel)
        if let peer, let chainObjection {
            return HandshakeError(
                .badCertificate(peer.description, [chainObjection]), host: host, credentials.files)
        }
        return HandshakeError(
            error, peer: peer, host: host, credentials, now: PortSecurity.unixSeconds())
    }

    private func end() {
        isOver = true
        timer?.cancel()
    }

    private func fail(_ rule: HandshakeError.Rule, _ channel: any Channel) {
        guard !isOver else { return }
        fail(HandshakeError(rule, host: host, credentials.files), channel)
    }

    /// Logs failures of accepted connections. For outgoing ones the promise reports the error.
    private func fail(_ fault: HandshakeError, _ channel: any Channel) {
        end()
        promise?.fail(fault)
        promise = nil
        guard let plain, plain.hasSeenTLS || fault.rule == .timedOut else { return }
        security.logRefusal(fault, channel)
    }
}
