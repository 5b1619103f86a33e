import Foundation
import NIOSSL
import ProcessSupport
import TestSupport
import Testing

@testable import TLS

/// Certificates and keys in old formats, which etcd accepts.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct OldCertificateTests {
    /// A way to create a CA, a key and a certificate, and the expected result of a call to `host`.
    struct Kind: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var key = ["-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"]
        var digest = "-sha256"
        /// nil for a version 1 certificate without extensions.
        var authorityExtensions: String? = "basicConstraints=critical,CA:TRUE"
        var extensions: String? = "subjectAltName=IP:127.0.0.1,DNS:localhost"
        var subject = "/CN=m1"
        var host = "127.0.0.1"
        /// A shell command that changes the files.
        var edit = ""
        var answer = "ok"
    }

    static let kinds: [Kind] = [
        Kind(
            testDescription: "RSA keys of 1024 bits",
            key: ["-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:1024"]),
        Kind(testDescription: "SHA-1 signatures", digest: "-sha1"),
        Kind(testDescription: "a CA of version 1", authorityExtensions: nil),
        Kind(
            testDescription: "a name in the subject only", extensions: nil,
            subject: "/CN=localhost",
            host: "localhost"),
        Kind(
            testDescription: "a name with an underscore", extensions: "subjectAltName=DNS:Etcd_1",
            host: "etcd_1"),
        Kind(
            testDescription: "a name with an underscore, in the subject only", extensions: nil,
            subject: "/CN=etcd_1", host: "etcd_1"),
        Kind(
            testDescription: "an underscore in the place of a star",
            extensions: "subjectAltName=DNS:*.example", host: "etcd_1.example"),
        Kind(
            testDescription: "another name with an underscore",
            extensions: "subjectAltName=DNS:etcd_1", subject: "/CN=etcd_2", host: "etcd_2",
            answer: "its certificate (subject CN=etcd_2; names etcd_1; issuer CN=old) is not for "
                + "etcd_2, the host of the URL"),
        Kind(
            testDescription: "text before the first block",
            edit: """
                for f in ca.pem m.pem; do openssl x509 -text -in $f > t && mv t $f; done
                { echo 'Bag Attributes'; cat m.key; } > t && mv t m.key
                """),
        Kind(
            testDescription: "a PKCS#1 key",
            edit: "openssl rsa -traditional -in m.key -out t && mv t m.key && grep 'N RSA' m.key"),
        Kind(
            testDescription: "a SEC1 key behind its parameters",
            key: ["-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256"],
            edit: """
                openssl ecparam -name prime256v1 > t && openssl ec -in m.key >> t && mv t m.key
                grep 'N EC PARAMETERS' m.key && grep 'N EC PRIVATE KEY' m.key
                """),
        Kind(
            testDescription: "CRLF line ends", edit: "sed -i 's/$/\\r/' ca.pem m.pem m.key"),
        Kind(
            testDescription: "certificate and key in one file",
            edit: "cat m.key m.pem > t && cp t m.key && mv t m.pem"),
        Kind(
            testDescription: "MD5 signatures", digest: "-md5",
            answer: "has a signature that can be forged: md5WithRSAEncryption"),
    ]

    @Test(arguments: kinds) func connectsWithOldCertificates(_ kind: Kind) async throws {
        let directory = try TemporaryDirectory()
        let files = try make(kind, in: directory.path)
        let server = try await SecureServer(files)
        let answer = try await call(server.url, named: kind.host, with: files)
        #expect(answer.contains(kind.answer), "\(answer)\n\(server.log.text)")
        try await server.stop()
    }

    /// Creates files for both sides: the server requires a client certificate and gets its own.
    private func make(_ kind: Kind, in folder: String) throws -> TLSFiles {
        for name in ["ca", "m"] {
            try TestAuthority.openssl(["genpkey", "-out", "\(name).key"] + kind.key, in: folder)
        }
        try sign(
            "ca", "/CN=old", kind.authorityExtensions, kind, by: ["-signkey", "ca.key"], folder)
        try sign(
            "m", kind.subject, kind.extensions, kind,
            by: ["-CA", "ca.pem", "-CAkey", "ca.key", "-set_serial", "2"], folder)
        if !kind.edit.isEmpty {
            try Invocation(["/bin/sh", "-ec", kind.edit], in: folder).output()
        }
        return TLSFiles(
            port: .peer, certificate: "\(folder)/m.pem", key: "\(folder)/m.key",
            trustedCAs: ["\(folder)/ca.pem"], requiresClientCertificate: true)
    }

    private func sign(
        _ name: String, _ subject: String, _ extensions: String?, _ kind: Kind, by: [String],
        _ folder: String
    ) throws {
        try TestAuthority.openssl(
            ["req", "-new", "-key", "\(name).key", "-subj", subject, "-out", "\(name).csr"],
            in: folder)
        var arguments = ["x509", "-req", kind.digest, "-days", "3650", "-in", "\(name).csr"] + by
        if let extensions {
            try extensions.write(toFile: "\(folder)/\(name).ext", atomically: true, encoding: .utf8)
            arguments += ["-extfile", "\(name).ext"]
        }
        try TestAuthority.openssl(arguments + ["-out", "\(name).pem"], in: folder)
    }

    @Test func doesNotTruncateNamesAtZeroBytes() throws {
        let directory = try TemporaryDirectory()
        let kind = Kind(testDescription: "", extensions: nil, subject: "/CN=etcd_1")
        let files = try make(kind, in: directory.path)
        let certificate = try #require(files.certificate)
        var bytes = try NIOSSLCertificate.fromPEMFile(certificate)[0].toDERBytes()
        let name = try #require(bytes.firstRange(of: Array("etcd_1".utf8)))
        bytes.replaceSubrange(name, with: Array("etc\0_1".utf8))
        let facts = try CertificateFacts(NIOSSLCertificate(bytes: bytes, format: .der))
        #expect(!facts.isFor("etc") && !facts.isFor("etcd_1"))
    }
}
