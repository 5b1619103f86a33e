internal import Foundation

/// A certificate and its key, as Go's `crypto/tls` reads them.
enum GoKeyPair {
    /// Returns Go's error text for invalid files; nil if they hold a certificate and a key.
    static func problem(certificate: String, key: String) -> String? {
        let (certificates, keys) = (blocks(of: certificate), blocks(of: key))
        if !certificates.contains("CERTIFICATE") {
            if certificates.isEmpty {
                return "tls: failed to find any PEM data in certificate input"
            }
            if certificates.count == 1, certificates[0].hasSuffix("PRIVATE KEY") {
                return "tls: failed to find certificate PEM data in certificate input, but did "
                    + "find a private key; PEM inputs may have been switched"
            }
            return "tls: failed to find \"CERTIFICATE\" PEM block in certificate input after "
                + "skipping PEM blocks of the following types: [\(list(certificates))]"
        }
        guard !keys.contains(where: { $0.hasSuffix("PRIVATE KEY") }) else { return nil }
        if keys.isEmpty { return "tls: failed to find any PEM data in key input" }
        if keys == ["CERTIFICATE"] {
            return "tls: found a certificate rather than a key in the PEM for the private key"
        }
        return "tls: failed to find PEM block with type ending in \"PRIVATE KEY\" in key input "
            + "after skipping PEM blocks of the following types: [\(list(keys))]"
    }

    private static func list(_ types: [String]) -> String { types.joined(separator: " ") }

    /// The types of the PEM blocks in a file.
    private static func blocks(of path: String) -> [String] {
        let data = FileManager.default.contents(atPath: path) ?? Data()
        return String(decoding: data, as: UTF8.self).matches(of: /-----BEGIN ([^\n]+?)-----/)
            .map { String($0.output.1) }
    }
}
