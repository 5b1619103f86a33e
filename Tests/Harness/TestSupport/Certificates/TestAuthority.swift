import Foundation

/// A certificate authority created by `openssl` in its own folder.
package struct TestAuthority {
    package struct Issued {
        package let certificate: String
        package let key: String

        package init(certificate: String, key: String) {
            (self.certificate, self.key) = (certificate, key)
        }
    }

    package let folder: String
    package var certificate: String { "\(folder)/ca.pem" }

    /// Creates the key and certificate in the new folder `path`.
    package init(_ name: String, in path: String) throws {
        folder = path
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        try Self.openssl(
            ["req", "-x509"] + Self.newKey + [
                "-keyout", "ca.key", "-out", "ca.pem", "-days", "3650",
                "-subj", "/O=kvd tests/CN=\(name)",
            ], in: path)
        try """
        [ca]
        default_ca=default
        [default]
        database=index.txt
        serial=serial
        new_certs_dir=.
        default_md=sha256
        policy=policy
        unique_subject=no
        [policy]
        commonName=supplied
        """.write(toFile: "\(path)/ca.cnf", atomically: true, encoding: .utf8)
        try "".write(toFile: "\(path)/index.txt", atomically: true, encoding: .utf8)
        try "01".write(toFile: "\(path)/serial", atomically: true, encoding: .utf8)
    }

    /// Issues a certificate, as `NAME.pem` and `NAME.key`.
    ///
    /// - Parameters:
    ///   - names: in openssl's syntax, such as `IP:127.0.0.1,DNS:localhost`. Empty for none.
    ///   - usages: the extended key usage. Empty for none.
    ///   - from, until: `YYYYMMDDHHMMSSZ`.
    @discardableResult
    package func issue(
        _ name: String, names: String = "IP:127.0.0.1,DNS:localhost",
        usages: String = "serverAuth,clientAuth", keyUsage: String = "", isAuthority: Bool = false,
        isRSA: Bool = false,
        from: String = "20200101000000Z", until: String = "20491231235959Z"
    ) throws -> Issued {
        var extensions: [String] = []
        if !names.isEmpty { extensions.append("subjectAltName=\(names)") }
        if !usages.isEmpty { extensions.append("extendedKeyUsage=\(usages)") }
        if !keyUsage.isEmpty { extensions.append("keyUsage=\(keyUsage)") }
        extensions.append("basicConstraints=CA:\(isAuthority ? "TRUE" : "FALSE")")
        try extensions.joined(separator: "\n").appending("\n")
            .write(toFile: "\(folder)/\(name).ext", atomically: true, encoding: .utf8)
        try Self.openssl(
            ["req"] + (isRSA ? ["-newkey", "rsa:2048", "-nodes"] : Self.newKey) + [
                "-keyout", "\(name).key", "-out", "\(name).csr", "-subj", "/CN=\(name)",
            ], in: folder)
        try Self.openssl(
            [
                "ca", "-batch", "-config", "ca.cnf", "-cert", "ca.pem", "-keyfile", "ca.key",
                "-in", "\(name).csr", "-out", "\(name).pem", "-startdate", from, "-enddate", until,
                "-extfile", "\(name).ext", "-notext",
            ], in: folder)
        return Issued(certificate: "\(folder)/\(name).pem", key: "\(folder)/\(name).key")
    }

    /// Returns the date `days` from now, in openssl's format.
    package static func date(inDays days: Int) -> String {
        let date = Date(timeIntervalSinceNow: Double(days) * 24 * 3600)
        let format = DateFormatter()
        format.locale = Locale(identifier: "en_US_POSIX")
        format.timeZone = TimeZone(identifier: "UTC")
        format.dateFormat = "yyyyMMddHHmmss'Z'"
        return format.string(from: date)
    }

    private static let newKey = [
        "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
    ]

    package static func openssl(_ arguments: [String], in folder: String) throws {
        try Invocation(["/usr/bin/openssl"] + arguments, in: folder).output()
    }
}
