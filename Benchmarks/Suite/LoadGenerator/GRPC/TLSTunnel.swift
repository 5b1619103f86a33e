import NIOCore
import NIOEmbedded
import NIOSSL

/// The client's side of TLS, on bytes in memory.
final class TLSTunnel {
    private let channel = EmbeddedChannel()

    static func context(for servers: V3Servers) throws(BenchError) -> NIOSSLContext {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.applicationProtocols = ["h2"]
        configuration.certificateVerification = .none
        do {
            if let authority = servers.authority {
                configuration.certificateVerification = .noHostnameVerification
                configuration.trustRoots = .certificates(
                    try NIOSSLCertificate.fromPEMFile(authority))
            }
            if let certificate = servers.certificate {
                configuration.certificateChain = try NIOSSLCertificate.fromPEMFile(certificate)
                    .map { .certificate($0) }
                configuration.privateKey = .privateKey(
                    try NIOSSLPrivateKey(file: servers.key ?? certificate, format: .pem))
            }
            return try NIOSSLContext(configuration: configuration)
        } catch {
            throw BenchError(
                .program("TLS", reason: "\(error)"),
                advice: "Give PEM files to --cacert, --cert and --key.")
        }
    }

    init(_ context: NIOSSLContext) throws {
        try channel.pipeline.syncOperations.addHandler(
            NIOSSLClientHandler(context: context, serverHostname: nil))
        // This only activates the channel, which starts the handshake.
        channel.connect(to: try SocketAddress(unixDomainSocketPath: "tunnel"), promise: nil)
    }

    deinit {
        channel.close(promise: nil)
        // The handler would wait for the other side's end.
        channel.embeddedEventLoop.advanceTime(by: .minutes(1))
    }

    /// Appends the records of `plain`, and those of the handshake, to `output`.
    func encrypt(_ plain: ByteBuffer, into output: inout ByteBuffer) throws {
        if plain.readableBytes > 0 {
            channel.pipeline.syncOperations.writeAndFlush(NIOAny(plain), promise: nil)
        }
        while let records = try channel.readOutbound(as: ByteBuffer.self) {
            output.writeImmutableBuffer(records)
        }
    }

    func decrypt(_ records: UnsafeRawBufferPointer, _ take: (UnsafeRawBufferPointer) -> Void) throws
    {
        try channel.writeInbound(ByteBuffer(bytes: records))
        while let plain = try channel.readInbound(as: ByteBuffer.self) {
            plain.withUnsafeReadableBytes(take)
        }
    }
}
