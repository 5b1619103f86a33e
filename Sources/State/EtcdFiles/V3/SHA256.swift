import CCrypto

/// The SHA-256 of bytes that come in pieces.
struct SHA256 {
    static let sizeBytes = 32

    private var state = kvd_sha256()

    init() { kvd_sha256_start(&state) }

    mutating func add(_ bytes: [UInt8]) { kvd_sha256_add(&state, bytes, bytes.count) }

    var digest: [UInt8] {
        var (state, digest) = (state, [UInt8](repeating: 0, count: Self.sizeBytes))
        kvd_sha256_finish(&state, &digest)
        return digest
    }
}
