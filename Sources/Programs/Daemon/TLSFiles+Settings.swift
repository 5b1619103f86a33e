import ServerSettings
import TLS

extension TLSFiles {
    /// - Parameter isLending: whether a proxy calls members with the files of its client port.
    init(
        _ port: Port, _ settings: TLSSettings, _ configuration: ServerConfiguration, isLending: Bool
    ) {
        self.init(
            port: port, certificate: settings.certificateFile, key: settings.keyFile,
            trustedCAs: settings.trustedCAFiles,
            requiresClientCertificate: settings.requiresClientCertificate,
            makesCalls: isLending || port != .client)
        protocolPolicy = TLSProtocolPolicy(configuration.tlsProtocol)
        if settings.callingKeyFile != nil {
            callingCertificate = settings.callingCertificateFile
            callingKey = settings.callingKeyFile
        }
        checksCallerAddress = configuration.checksCallerAddress(on: port)
        revocationList = settings.revocationListFile
        (allowedCommonNames, allowedHosts) = (settings.allowedCommonNames, settings.allowedHosts)
    }
}

extension TLSProtocolPolicy {
    init(_ settings: TLSProtocolSettings) {
        self.init(
            allowsTLS12: settings.versions.contains(.tls12),
            allowsTLS13: settings.versions.contains(.tls13), cipherSuites: settings.cipherSuites)
    }
}

extension ServerConfiguration {
    func checksCallerAddress(on port: TLSFiles.Port) -> Bool {
        port == .peer ? checksPeerAddresses : checksClientAddresses
    }
}
