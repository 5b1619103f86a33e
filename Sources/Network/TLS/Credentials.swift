internal import CertificateRules
internal import NIOCore
internal import NIOSSL
internal import StorageIO

/// A set of certificate files, loaded and ready for connections.
struct Credentials: Sendable {
    let files: TLSFiles
    /// This member's certificate, followed by intermediate ones. Empty if none is configured.
    let own: [CertificateFacts]
    let trusted: [CertificateFacts]
    /// nil if BoringSSL verifies chains.
    let verifier: ChainVerifier?
    /// For accepted connections, or nil without a certificate.
    private(set) var server: NIOSSLContext?
    /// Like `server`, for the client ports that have no routes over HTTP/2: a proxy's, and those
    /// for metrics. nil on other ports.
    private(set) var serverOfHTTP1: DeferredContext?
    private let serverConfiguration: TLSConfiguration?
    /// When `server` was made, in Unix seconds.
    private var sessionsSince = PortSecurity.unixSeconds()
    /// For outgoing connections, or nil if the files are not used for any.
    let client: NIOSSLContext?
    /// Like `client`, but leaves the host name check to the caller. nil if nothing is verified.
    let clientWithoutNames: DeferredContext?

    /// Reads the files, which blocks. Throws all errors at once.
    init(_ files: TLSFiles) throws(TLSErrors) {
        var reader = Reader(files: files)
        let serving = reader.identity(files.serving)
        let calling = files.callingCertificate == nil ? serving : reader.identity(files.calling)
        let revoked = files.revocationList.flatMap { reader.revocationList($0) }
        let roots = files.trustedCAs.flatMap {
            reader.certificates($0, flag: files.flag("trusted-ca-file"))
        }
        let usesSystemTrust = files.makesCalls || files.requiresClientCertificate
        let trust: NIOSSLTrustRoots =
            !roots.isEmpty
            ? .certificates(roots) : usesSystemTrust ? reader.systemTrust() : .certificates([])
        trusted = reader.facts(
            roots, files.trustedCAs.first ?? "", flag: files.flag("trusted-ca-file"))
        guard reader.faults.isEmpty else { throw TLSErrors(list: reader.faults) }
        self.files = files
        own = serving.facts
        verifier = ChainVerifier(trusted, revoked: revoked, files, now: PortSecurity.unixSeconds())
        serverConfiguration = serving.pair.map { Self.serverConfiguration(files, $0, trust) }
        serverOfHTTP1 = Self.contextOfHTTP1(serverConfiguration)
        do throws(TLSError) {
            server = try serverConfiguration.map { configuration throws(TLSError) in
                try Self.context(configuration, files, serving)
            }
            guard files.makesCalls else {
                (client, clientWithoutNames) = (nil, nil)
                return
            }
            var configuration = Self.clientConfiguration(files, calling.pair, trust)
            client = try Self.context(configuration, files, calling)
            configuration.certificateVerification = .noHostnameVerification
            clientWithoutNames = files.isSelfSigned ? nil : DeferredContext(configuration)
        } catch {
            throw TLSErrors(list: [error])
        }
    }

    /// Bounds the time for which a session outlives an intermediate CA that only its caller has.
    private static let sessionSecondsMax: Int64 = 600

    /// Returns these credentials with a context that resumes no earlier session, or nil if that is
    /// not due. A resumed session is not verified again, so it must end with its CA.
    func endingSessions(now: Int64) -> Credentials? {
        guard files.requiresClientCertificate, let serverConfiguration,
            now - sessionsSince >= Self.sessionSecondsMax
                || trusted.contains(where: { sessionsSince <= $0.notAfter && $0.notAfter < now }),
            let context = try? NIOSSLContext(configuration: serverConfiguration)
        else { return nil }
        var new = self
        (new.server, new.sessionsSince) = (context, now)
        new.serverOfHTTP1 = Self.contextOfHTTP1(serverConfiguration)
        return new
    }

    /// Such a port still takes HTTP/2, so that it can tell a gRPC client why it is refused.
    private static func contextOfHTTP1(_ configuration: TLSConfiguration?) -> DeferredContext? {
        guard var configuration, !configuration.applicationProtocols.isEmpty else { return nil }
        configuration.applicationProtocols = ["http/1.1", "h2"]
        return DeferredContext(configuration)
    }

    private static func serverConfiguration(
        _ files: TLSFiles, _ identity: ([NIOSSLCertificate], NIOSSLPrivateKey),
        _ trust: NIOSSLTrustRoots
    ) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: identity.0.map { .certificate($0) },
            privateKey: .privateKey(identity.1))
        if files.requiresClientCertificate {
            // Only the chain is verified: a client's address is no identity.
            configuration.certificateVerification = .noHostnameVerification
            configuration.trustRoots = trust
        }
        // A proxy that offers both protocols needs HTTP/2 for gRPC.
        if files.port == .client { configuration.applicationProtocols = ["h2", "http/1.1"] }
        return bounded(configuration, files)
    }

    private static func clientConfiguration(
        _ files: TLSFiles, _ identity: ([NIOSSLCertificate], NIOSSLPrivateKey)?,
        _ trust: NIOSSLTrustRoots
    ) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        if let identity {
            configuration.certificateChain = identity.0.map { .certificate($0) }
            configuration.privateKey = .privateKey(identity.1)
        }
        configuration.certificateVerification = files.isSelfSigned ? .none : .fullVerification
        configuration.trustRoots = trust
        if files.callsByHTTP2 { configuration.applicationProtocols = ["h2"] }
        return bounded(configuration, files)
    }

    /// Applies the limits common to all connections.
    private static func bounded(
        _ configuration: TLSConfiguration, _ files: TLSFiles
    ) -> TLSConfiguration {
        var configuration = configuration
        files.protocolPolicy.apply(to: &configuration)
        configuration.acceptKeysOfGo()
        // An unresponsive peer must not delay closing the connection.
        configuration.shutdownTimeout = .seconds(1)
        return configuration
    }

    private static func context(
        _ configuration: TLSConfiguration, _ files: TLSFiles, _ identity: Identity
    ) throws(TLSError) -> NIOSSLContext {
        do {
            return try NIOSSLContext(configuration: configuration)
        } catch {
            throw fault(error, files, identity)
        }
    }

    /// Explains a refusal by BoringSSL. Each file was readable on its own, so either they do not
    /// belong together or they do not suit TLS.
    private static func fault(
        _ error: any Error, _ files: TLSFiles, _ identity: Identity
    ) -> TLSError {
        let paths = identity.paths
        guard let key = paths.key, let certificate = paths.certificate,
            let leaf = identity.facts.first
        else {
            return TLSError(
                code: .other("BoringSSL refuses it: \(error)"), flag: files.flag("trusted-ca-file"),
                file: files.trustedCAs.joined(separator: ","))
        }
        if case NIOSSLError.failedToLoadPrivateKey = error {
            return TLSError(
                code: .keyMismatch(certificate: certificate, subject: leaf.subject),
                flag: paths.keyFlag, file: key)
        }
        return TLSError(
            code: leaf.allowsSignatures
                ? .other("BoringSSL refuses it: \(error)") : .noSignatures(leaf.subject),
            flag: paths.certificateFlag, file: certificate)
    }

    /// A certificate with its intermediate ones, and its key.
    private struct Identity {
        let paths: TLSFiles.Identity
        /// nil without a key.
        let pair: ([NIOSSLCertificate], NIOSSLPrivateKey)?
        let facts: [CertificateFacts]
    }

    /// Reads files and collects their errors.
    private struct Reader {
        let files: TLSFiles
        var faults: [TLSError] = []

        mutating func bytes(_ path: String, flag: String) -> [UInt8]? {
            do throws(StorageError) {
                // Opening a pipe can block, and each reload reads the file again.
                guard try PosixStorage().kind(of: path) != .other else {
                    add(.unreadable("it is a pipe or a device, and has to be a file"), path, flag)
                    return nil
                }
                let file = try PosixStorage().open(path, for: .reading)
                if try file.sizeBytes() <= 256 << 20 { return try file.readAll() }
                add(.unreadable("it has more than 256 MiB"), path, flag)
                return nil
            } catch {
                add(.unreadable(error.problem), path, flag)
                return nil
            }
        }

        mutating func identity(_ paths: TLSFiles.Identity) -> Identity {
            let flag = paths.certificateFlag
            let chain = paths.certificate.map { certificates($0, flag: flag) } ?? []
            let privateKey = paths.key.flatMap { key($0, flag: paths.keyFlag) }
            return Identity(
                paths: paths, pair: privateKey.map { (chain, $0) },
                facts: facts(chain, paths.certificate ?? "", flag: flag))
        }

        mutating func revocationList(_ path: String) -> RevocationList? {
            let flag = files.admissionFlag("crl-file")
            guard let bytes = bytes(path, flag: flag) else { return nil }
            let list = RevocationList(bytes)
            if list == nil { add(.malformedRevocationList, path, flag) }
            return list
        }

        mutating func certificates(_ path: String, flag: String) -> [NIOSSLCertificate] {
            guard let bytes = bytes(path, flag: flag) else { return [] }
            do throws(PEMError) { return try PEMFile(bytes).certificates() } catch {
                add(.pem(error), path, flag)
                return []
            }
        }

        /// Reads the bundle named by `SSL_CERT_FILE` here, because swift-nio-ssl would not report
        /// its errors.
        mutating func systemTrust() -> NIOSSLTrustRoots {
            guard let path = SystemTrust.file else {
                // Without a bundle no certificate is trusted, and each failed handshake says so.
                return SystemTrust.hasBundle() ? .default : .certificates([])
            }
            return .certificates(certificates(path, flag: SystemTrust.variable))
        }

        mutating func key(_ path: String, flag: String) -> NIOSSLPrivateKey? {
            guard let bytes = bytes(path, flag: flag) else { return nil }
            do throws(PEMError) { return try PEMFile(bytes).privateKey() } catch {
                add(.pem(error), path, flag)
                return nil
            }
        }

        mutating func facts(
            _ certificates: [NIOSSLCertificate], _ path: String, flag: String
        ) -> [CertificateFacts] {
            certificates.compactMap { certificate in
                do { return try CertificateFacts(certificate) } catch {
                    add(.other("has a certificate that libcrypto cannot read"), path, flag)
                    return nil
                }
            }
        }

        private mutating func add(_ code: TLSError.Code, _ path: String, _ flag: String) {
            faults.append(TLSError(code: code, flag: flag, file: path))
        }
    }
}
