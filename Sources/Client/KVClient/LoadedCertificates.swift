internal import CertificateRules
internal import Foundation
internal import NIOSSL

/// The contents of a client's `TLSFiles`.
struct LoadedCertificates: Equatable, Sendable {
    let files: TLSFiles
    /// nil for the authorities of the system.
    private(set) var trusted: [NIOSSLCertificate]?
    private var chain: [NIOSSLCertificate] = []
    private var key: NIOSSLPrivateKey?

    private static let fileBytesMax = 16 << 20

    /// Reads the files, which blocks. The error names the file.
    init(_ files: TLSFiles) throws(TransportError) {
        self.files = files
        if let path = files.trustedAuthorities {
            do throws(TransportError) {
                trusted = try Self.read(path) { file throws(PEMError) in try file.certificates() }
            } catch {
                guard files.acceptsNoAuthorities else { throw error }
                trusted = []
            }
        }
        guard let path = files.certificate else { return }
        let keyPath = files.key ?? path
        chain = try Self.read(path) { file throws(PEMError) in try file.certificates() }
        key = try Self.read(keyPath) { file throws(PEMError) in try file.privateKey() }
        do {
            _ = try NIOSSLContext(configuration: configuration(trusting: .certificates([])))
        } catch NIOSSLError.failedToLoadPrivateKey {
            throw TransportError(
                .certificates, "\(keyPath): \(TransportError.wrongKey) the certificate in \(path)")
        } catch {
            throw TransportError(.certificates, "\(path): cannot be used for TLS: \(error)")
        }
    }

    /// Reads the files again. Returns nil unless they have changed and are usable.
    func changed() -> LoadedCertificates? {
        // A pipe gives its contents once, and a second read may block.
        let paths = [files.trustedAuthorities, files.certificate, files.key].compactMap(\.self)
        guard paths.allSatisfy(Self.isRegularFile), let new = try? LoadedCertificates(files),
            new != self
        else { return nil }
        return new
    }

    func configuration(trusting roots: NIOSSLTrustRoots) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.acceptKeysOfGo()
        configuration.trustRoots = roots
        if files.acceptsAnyServer { configuration.certificateVerification = .none }
        configuration.certificateChain = chain.map { .certificate($0) }
        configuration.privateKey = key.map { .privateKey($0) }
        return configuration
    }

    private static func isRegularFile(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    private static func read<Value>(
        _ path: String, _ parse: (PEMFile) throws(PEMError) -> Value
    ) throws(TransportError) -> Value {
        let file = PEMFile(try bytes(of: path))
        do throws(PEMError) { return try parse(file) } catch {
            throw TransportError(.certificates, "\(path): \(error)")
        }
    }

    private static func bytes(of path: String) throws(TransportError) -> [UInt8] {
        func fault(_ code: Int32) -> TransportError {
            TransportError(.certificates, "cannot read \(path): \(String(cString: strerror(code)))")
        }
        guard let file = fopen(path, "r") else { throw fault(errno) }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        while feof(file) == 0 {
            let count = fread(&chunk, 1, chunk.count, file)
            guard ferror(file) == 0 else { throw fault(errno) }
            bytes += chunk.prefix(count)
            guard bytes.count <= fileBytesMax else {
                throw TransportError(
                    .certificates, "\(path): has more than \(fileBytesMax >> 20) MiB")
            }
        }
        return bytes
    }
}
