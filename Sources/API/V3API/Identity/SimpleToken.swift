import CCrypto
import Passwords

/// etcd's simple token: 16 random letters, a dot, and the index of the login's entry.
///
/// The entry has only a hash of the letters, so a copy of the log lets no reader in.
package struct SimpleToken: Equatable, Sendable {
    private static let lettersCount = 16
    private static let alphabet = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ".utf8)

    private let letters: [UInt8]
    /// 0 until the entry is applied.
    package var index: UInt64 = 0

    /// Draws new letters.
    package init() {
        letters = (0..<Self.lettersCount).map { _ in
            Self.alphabet[.random(in: Self.alphabet.indices)]
        }
    }

    package init?(_ text: String) {
        let rest = text.utf8.dropFirst(Self.lettersCount)
        guard rest.first == UInt8(ascii: "."),
            let index = UInt64(String(decoding: rest.dropFirst(), as: UTF8.self))
        else { return nil }
        letters = Array(text.utf8.prefix(Self.lettersCount))
        self.index = index
    }

    package var text: String { "\(String(decoding: letters, as: UTF8.self)).\(index)" }

    /// The text for the entry.
    package var proof: String {
        var (state, digest) = (kvd_sha256(), [UInt8](repeating: 0, count: 32))
        kvd_sha256_start(&state)
        kvd_sha256_add(&state, letters, letters.count)
        kvd_sha256_finish(&state, &digest)
        return Base64Text.url.encode(digest)
    }
}
