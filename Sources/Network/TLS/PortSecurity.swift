package import Logging
internal import LogOutput
package import NIOCore
internal import NIOSSL
internal import Synchronization
internal import TextFormats
internal import Glibc

/// TLS of one port: the certificates in use, the handlers for its connections, and reloading
/// without a restart.
///
/// Thread-safe. A connection keeps the certificates that were in use when it began.
package final class PortSecurity: Sendable {
    private struct State {
        var credentials: Credentials
        /// The files' stamps at the last attempt to read them, successful or not.
        var stamps: [FileStamp]
        /// When expiry dates were last checked, in Unix seconds.
        var checkedAt: Int64
        /// When a reload failed last, in Unix seconds; nil after a success.
        var failedAt: Int64?
    }

    private let state: Mutex<State>
    /// The files and rules for each load. One load runs at a time, or it could undo a later one.
    private let wanted: Mutex<TLSFiles>
    let logger: Logger
    /// Returns the Unix seconds by which the certificate of a resumed session expires.
    let sessionClock: @Sendable () -> Int64

    /// The time limit for an accepted connection's handshake.
    private let handshakeTimeout: TimeAmount

    /// Reads the files, which blocks. Throws all their errors.
    package init(
        _ files: TLSFiles, logger: Logger, handshakeTimeout: TimeAmount = .seconds(10),
        sessionClock: (@Sendable () -> Int64)? = nil
    ) throws(TLSErrors) {
        let stamps = files.all.map(FileStamp.init)
        let credentials = try Credentials(files)
        state = Mutex(
            State(credentials: credentials, stamps: stamps, checkedAt: Self.unixSeconds()))
        wanted = Mutex(files)
        self.logger = logger
        self.sessionClock = sessionClock ?? { Self.unixSeconds() }
        self.handshakeTimeout = handshakeTimeout
    }

    package var files: TLSFiles { credentials.files }

    var credentials: Credentials { state.withLock { $0.credentials } }

    /// Checks the certificates in use.
    ///
    /// - Parameters:
    ///   - hosts: the hosts of the advertised https URLs.
    ///   - urls: the flag that sets those URLs.
    package func findings(hosts: [String], urls: String) -> TLSFindings {
        CertificateChecks(credentials: credentials, now: Self.unixSeconds())
            .findings(hosts: hosts, urls: urls)
    }

    // MARK: - Reloading

    /// Reads the files, and uses them with the changed rules for new connections. If it throws, the
    /// rules take effect with the next reload. Blocks.
    package func load(changing change: (inout TLSFiles) -> Void = { _ in }) throws(TLSErrors) {
        try wanted.withLock { files throws(TLSErrors) in
            change(&files)
            let stamps = files.all.map(FileStamp.init)
            state.withLock { $0.stamps = stamps }
            do throws(TLSErrors) {
                let new = try Credentials(files)
                state.withLock {
                    ($0.credentials, $0.checkedAt, $0.failedAt) = (new, Self.unixSeconds(), nil)
                }
            } catch {
                state.withLock { $0.failedAt = Self.unixSeconds() }
                throw error
            }
        }
    }

    /// Reads the files again, even if they look unchanged. Blocks.
    package func reload() {
        do throws(TLSErrors) {
            try load()
            let new = credentials
            let leaf = new.own.first.map {
                ": \($0.description); valid until \(TLSError.date($0.notAfter))"
            }
            logger.notice("reloaded the certificate files\(leaf ?? "")")
            logDates(of: new)
        } catch {
            for fault in error.list {
                logger.error("\(fault) The previous files stay in use until then")
            }
        }
    }

    /// Reloads if a file has changed, ends old sessions, and logs once a day which certificates
    /// expire soon. Call it every few seconds. Blocks.
    ///
    /// - Parameter now: Unix seconds; nil for the present.
    package func reloadIfChanged(now: Int64? = nil) {
        let now = now ?? Self.unixSeconds()
        // An I/O error, or a lack of descriptors, passes without a change of the file.
        if state.withLock({ $0.failedAt.map { now - $0 >= 60 } }) == true { reload() }
        let (credentials, stamps, checkedAt) = state.withLock {
            ($0.credentials, $0.stamps, $0.checkedAt)
        }
        guard credentials.files.all.map(FileStamp.init) == stamps else { return reload() }
        if let new = credentials.endingSessions(now: now) {
            // A reload may have come between.
            state.withLock {
                if $0.credentials.server === credentials.server { $0.credentials = new }
            }
        }
        guard now - checkedAt >= 24 * 3600 else { return }
        state.withLock { $0.checkedAt = now }
        logDates(of: credentials)
    }

    private func logDates(of credentials: Credentials) {
        let dates = CertificateChecks(credentials: credentials, now: Self.unixSeconds()).dates
        for fault in dates.faults { logger.error("\(fault)") }
        for warning in dates.warnings { logger.warning("\(warning)") }
    }

    // MARK: - Connections

    /// Adds TLS to an accepted connection, before all other handlers. Call it on the channel's
    /// loop.
    ///
    /// - Parameter prefersHTTP2: for a client that offers both versions of HTTP.
    package func accept(_ channel: any Channel, prefersHTTP2: Bool = false) throws {
        let credentials = credentials
        let ofHTTP1 = prefersHTTP2 ? nil : try credentials.serverOfHTTP1?.get()
        guard let context = ofHTTP1 ?? credentials.server else {
            throw HandshakeError(.other("there is no certificate"), host: nil, credentials.files)
        }
        let plain = PlainHTTPGuard(self)
        let handshake = HandshakeHandler(
            self, credentials, guarding: plain, timeout: handshakeTimeout)
        let tls = NIOSSLServerHandler(
            context: context, customVerificationCallback: handshake.chainVerification,
            configuration: .init())
        try channel.pipeline.syncOperations.addHandlers([plain, tls, handshake])
        let files = credentials.files
        let checksAddress = files.requiresClientCertificate && files.checksCallerAddress
        guard files.restrictsNames || checksAddress else { return }
        try channel.pipeline.syncOperations.addHandler(AdmissionHandler(self, credentials))
    }

    /// Returns the common name in the certificate of a connection's other side, or nil. Call it on
    /// the channel's loop.
    package static func commonName(ofPeerOf channel: any Channel) -> String? {
        CertificateFacts(peerOf: channel)?.commonName
    }

    func logRefusal(_ fault: HandshakeError, _ channel: any Channel) {
        let caller = channel.remoteAddress?.ipAddress?.withoutIPv4Mapping ?? "?"
        // The port differs for each connection. It is metadata, so that repeated lines can still be
        // merged.
        logger.log(
            level: fault.rule == .ended ? .info : .warning,
            "refused a TLS connection from \(caller): \(fault)",
            metadata: channel.remoteAddress?.port.map { ["port": "\($0)"] })
    }

    /// Adds TLS to an established connection to `host`, a name or an address. Call it on the
    /// channel's loop. The future completes with the handshake, and its error explains a failure.
    package func call(
        _ channel: any Channel, host: String, timeout: TimeAmount = .seconds(5)
    ) throws -> EventLoopFuture<Void> {
        let credentials = credentials
        guard let context = credentials.client else {
            throw HandshakeError(
                .other("its files are not for calls"), host: host, credentials.files)
        }
        let isAddress = (try? SocketAddress(ipAddress: host, port: 0)) != nil
        // swift-nio-ssl refuses to verify names with an underscore, which occur in containers and
        // DNS.
        let unnamed = host.contains("_") ? credentials.clientWithoutNames : nil
        let promise = channel.eventLoop.makePromise(of: Void.self)
        let handshake = HandshakeHandler(
            self, credentials, calling: host, comparesName: unnamed != nil, promise,
            timeout: timeout)
        do {
            // Without a host name, swift-nio-ssl verifies the connection's address.
            let tls = try NIOSSLClientHandler(
                context: try unnamed?.get() ?? context, serverHostname: isAddress ? nil : host,
                customVerificationCallback: handshake.chainVerification, configuration: .init())
            try channel.pipeline.syncOperations.addHandlers([tls, handshake])
        } catch {
            promise.fail(error)
            throw error
        }
        return promise.futureResult
    }

    static func unixSeconds() -> Int64 { Int64(time(nil)) }
}
