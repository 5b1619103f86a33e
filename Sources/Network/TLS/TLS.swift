/// TLS of a port: certificates from files, checked and reloaded while the server runs, and the
/// handlers between the socket and HTTP. Start with `PortSecurity` and `Credentials`.
///
///     TLSFiles ──▶ Credentials.init ──▶ Credentials ──▶ NIOSSLContext, CertificateFacts
///     paths and      reads, parses;       one set of files     for connections; for messages
///     their flags    all faults at once
///                                            │
///     PortSecurity: the set in use ◀─────────┘  replaced at SIGHUP or when files change
///          │                                    (FileStamp), unless the new files have faults
///          ├─ accept(channel)      ─▶ PlainHTTPGuard ─▶ NIOSSLServerHandler ─▶ HandshakeHandler
///          └─ call(channel, host)  ───────────────────▶ NIOSSLClientHandler ─▶ HandshakeHandler
///
///     CertificateChecks       problems of the member's own certificates, found at the start
///     AdmissionHandler        follows on ports that check names or addresses
///     ChainVerifier           chains, if there are revocations or the CA file has more than roots
///     TLSProtocolPolicy       the versions and cipher suites that the flags allow
///     HandshakeError          why a handshake failed: which certificate, which rule
///     SystemTrust             this machine's trusted authorities, used if no flag names any
///     SelfSignedCertificate   --auto-tls: a certificate that is kept in the data dir
///
/// BoringSSL (swift-nio-ssl) speaks TLS. OpenSSL's libcrypto reads the fields of certificates,
/// serves `ChainVerifier` and creates the certificates of `--auto-tls`. TLS versions below 1.2 are
/// refused. A port without TLS has none of these handlers.
package enum TLS {}
