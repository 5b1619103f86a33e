import CCrypto
import Passwords
import V3Store

/// etcd's simple token: 16 random letters, a dot, and the index of the login's entry.
///
/// The entry has only a hash of the letters, so a copy of the log lets no reader in. In a log
/// that is shared with etcd it has the letters, and the token has the index before the entry's.
package struct SimpleToken: Equatable, Sendable {
    private static let lettersCount = 16
    /// Leading zeros would make a valid token of any size.
    private static let digitsMax = 20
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
        guard rest.first == UInt8(ascii: "."), rest.count <= 1 + Self.digitsMax,
            let index = UInt64(String(decoding: rest.dropFirst(), as: UTF8.self))
        else { return nil }
        letters = Array(text.utf8.prefix(Self.lettersCount))
        self.index = index
    }

    package var text: String { "\(etcdProof).\(index)" }

    /// The text for an entry of a shared log.
    package var etcdProof: String { String(decoding: letters, as: UTF8.self) }

    /// Whether this is the token of a login. It compares hashes, so its duration tells nothing
    /// about the letters.
    func belongs(to login: Login) -> Bool {
        login.index == index
            ? login.proof == proof : SimpleToken("\(login.proof).0")?.proof == proof
    }

    /// The text for the entry.
    package var proof: String {
        var (state, digest) = (kvd_sha256(), [UInt8](repeating: 0, count: 32))
        kvd_sha256_start(&state)
        kvd_sha256_add(&state, letters, letters.count)
        kvd_sha256_finish(&state, &digest)
        return Base64Text.url.encode(digest)
    }
}
