package import CertificateRules
internal import TextFormats

/// A problem with a certificate file, and how to solve it.
package struct TLSError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// Holds the errno's text.
        case unreadable(String)
        case pem(PEMError)
        case malformedRevocationList
        case keyMismatch(certificate: String, subject: String)
        /// Unix seconds.
        case expired(subject: String, at: Int64)
        case notYetValid(subject: String, from: Int64)
        case expiresSoon(subject: String, at: Int64)
        /// The certificate does not cover these advertised hosts.
        case notForHosts([String], names: String, urls: String)
        /// The extended key usage lacks the first value. The second names the parties that refuse
        /// the certificate.
        case usage(String, of: String)
        /// The key usage lacks digitalSignature.
        case noSignatures(String)
        case unknownIssuer(String, trust: String)
        case other(String)
    }

    package let code: Code
    /// The flag that names the file.
    package let flag: String
    package let file: String

    package var description: String { "\(text). \(advice)" }

    /// The problem and the file, without the advice.
    package var text: String { "\(flag) \(file): \(problem)" }

    private var problem: String {
        switch code {
        case .unreadable(let words): "cannot be read: \(words)"
        case .pem(let error): error.description
        case .malformedRevocationList: "has no revocation list, or one that cannot be read"
        case .keyMismatch(let certificate, let subject):
            "is not the key of the certificate in \(certificate) (subject \(subject)): their "
                + "public keys differ"
        case .expired(let subject, let date):
            "the certificate (subject \(subject)) has expired: field notAfter is \(Self.date(date))"
        case .notYetValid(let subject, let date):
            "the certificate (subject \(subject)) is not valid yet: field notBefore is "
                + "\(Self.date(date))"
        case .expiresSoon(let subject, let date):
            "the certificate (subject \(subject)) expires soon: field notAfter is "
                + "\(Self.date(date))"
        case .notForHosts(let hosts, let names, let urls):
            "the certificate is for \(names) (field subjectAltName), not for "
                + "\(hosts.joined(separator: ", ")), the host of \(urls)"
        case .usage(let usage, let who):
            "the certificate's field extendedKeyUsage lacks \(usage), so \(who) refuse it"
        case .noSignatures(let subject):
            "the certificate's (subject \(subject)) field keyUsage lacks digitalSignature, without "
                + "which no TLS from 1.3 on, nor any key exchange with forward secrecy, can use it"
        case .unknownIssuer(let issuer, let trust):
            "the certificate's issuer is \(issuer), which is not \(trust)"
        case .other(let words): words
        }
    }

    package var advice: String {
        switch code {
        case .unreadable: "Check the path, and that the user that kvd runs as may read it."
        case .pem(.malformed): "Copy the file again, with all lines from BEGIN to END."
        case .pem(.missing):
            "Give a PEM file; `openssl x509 -in FILE -inform der` converts a DER file."
        case .malformedRevocationList:
            "Give lists in PEM or DER; `openssl crl -text -in FILE` shows one."
        case .pem(.encryptedKey):
            "Decrypt it: `openssl pkey -in \(file) -out NEW`, readable by kvd's user only."
        case .keyMismatch:
            "Give the key that the certificate was requested with: `openssl x509 -noout "
                + "-pubkey` of the one and `openssl pkey -pubout` of the other must print the same."
        case .expired, .expiresSoon:
            "Replace it; a running kvd reloads it automatically."
        case .notYetValid: "Check this machine's clock, or wait."
        case .notForHosts:
            "Have it issued with these in subjectAltName, or advertise a host that it names."
        case .usage(let usage, _): "Have it issued with \(usage) in extendedKeyUsage."
        case .noSignatures: "Have it issued with digitalSignature in keyUsage."
        case .unknownIssuer:
            "Others that are given the same CA will refuse it: have it issued by that CA, append "
                + "the intermediate certificates to the file, or give the right CA."
        case .other: "Check the file with `openssl x509 -text -in FILE`."
        }
    }

    static func date(_ unixSeconds: Int64) -> String { CivilTime(unixSeconds: unixSeconds).rfc3339 }
}

/// All problems with a set of files.
package struct TLSErrors: Error, Equatable, Sendable, CustomStringConvertible {
    package var list: [TLSError]

    package var description: String { list.map(\.description).joined(separator: " ") }
}
