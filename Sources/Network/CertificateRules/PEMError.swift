/// Why a PEM file does not have what it should. The description follows the file's name.
package enum PEMError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Kind: String, Sendable {
        case certificate
        case privateKey = "private key"
    }

    /// The file has no block of this kind.
    case missing(Kind)
    /// The block that begins at this line is cut off or damaged.
    case malformed(Kind, line: Int)
    case encryptedKey

    package var description: String {
        switch self {
        case .missing(let kind):
            "has no \(kind.rawValue) in PEM (-----BEGIN \(kind.rawValue.uppercased())-----)"
        case .malformed(let kind, let line):
            "has a \(kind.rawValue) that cannot be read: the block at line \(line) is cut off or "
                + "damaged"
        case .encryptedKey: "the private key is encrypted, and a passphrase cannot be given"
        }
    }
}
