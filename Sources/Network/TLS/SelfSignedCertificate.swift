import CCrypto
import StorageIO
internal import Glibc

/// The certificate of `--auto-tls` and `--peer-auto-tls`: self-signed, and kept in the data dir at
/// etcd 3's path.
///
///     DATA-DIR/fixtures/client/cert.pem, key.pem      peer/cert.pem, key.pem
///
/// It encrypts connections but does not authenticate the member.
package struct SelfSignedCertificate {
    private let port: TLSFiles.Port
    private let directory: String
    private let storage = PosixStorage()
    private let yearsValid: Int

    package init(_ port: TLSFiles.Port, dataDirectory: String, yearsValid: Int = 1) {
        (self.port, self.yearsValid) = (port, yearsValid)
        directory = "\(dataDirectory)/\(Self.folder)/\(port == .peer ? "peer" : "client")"
    }

    /// The folder's name in the data dir.
    package static let folder = "fixtures"

    package var files: TLSFiles {
        TLSFiles(
            port: port, certificate: "\(directory)/cert.pem", key: "\(directory)/key.pem",
            isSelfSigned: true)
    }

    /// Creates the files if they are missing or unusable, expire within 30 days, or do not cover
    /// all of `hosts`. Blocks.
    ///
    /// - Returns: whether the files were created.
    package func prepare(hosts: [String]) throws(TLSErrors) -> Bool {
        guard !isUsable(for: hosts) else { return false }
        do {
            try write(hosts)
        } catch {
            let fault = TLSError(
                code: .other("the self-signed certificate cannot be made: \(error)"),
                flag: files.flag("auto-tls"), file: directory)
            throw TLSErrors(list: [fault])
        }
        return true
    }

    private func isUsable(for hosts: [String]) -> Bool {
        guard let credentials = try? Credentials(files), let leaf = credentials.own.first else {
            return false
        }
        let dates = CertificateChecks(credentials: credentials, now: PortSecurity.unixSeconds())
            .dates
        return dates.faults.isEmpty && dates.warnings.isEmpty && hosts.allSatisfy(leaf.isFor)
    }

    private struct OpenSSLError: Error, CustomStringConvertible {
        var description: String { "OpenSSL refuses it" }
    }

    private func write(_ hosts: [String]) throws {
        let (certificate, key) = try make(hosts)
        try storage.createDirectories(directory)
        try write(certificate, to: "\(directory)/cert.pem")
        try write(key, to: "\(directory)/key.pem")
        try storage.syncDirectory(directory)
    }

    /// Returns a certificate for these names and addresses, and its key, as PEM.
    private func make(_ hosts: [String]) throws -> (certificate: String, key: String) {
        let names = hosts.map { strdup($0) }
        defer { names.forEach { free($0) } }
        var certificate: UnsafeMutablePointer<CChar>?
        var key: UnsafeMutablePointer<CChar>?
        let isMade = kvd_certificate_make(
            names.map { UnsafePointer($0) }, CInt(names.count), CInt(clamping: yearsValid * 365),
            &certificate, &key)
        guard isMade == 1, let certificate, let key else { throw OpenSSLError() }
        defer {
            free(certificate)
            free(key)
        }
        return (String(cString: certificate), String(cString: key))
    }

    private func write(_ text: String, to path: String) throws(StorageError) {
        let file = try storage.open("\(path).tmp", for: .replacing)
        try file.write(Array(text.utf8), at: 0)
        try file.sync()
        try storage.rename("\(path).tmp", to: path)
    }
}
