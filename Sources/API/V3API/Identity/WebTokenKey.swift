import CCrypto

/// The key that signs and verifies JSON Web Tokens, for one algorithm.
package final class WebTokenKey: @unchecked Sendable {
    package enum KeyError: Error, Equatable {
        case unknownAlgorithm
        /// No key is given. HMAC needs a private one.
        case missing
        /// The text holds no key for the algorithm, or an encrypted one.
        case unfit(isPrivate: Bool)
        /// The public key belongs to another private key.
        case mismatch
    }

    /// As a token's header names it, such as `RS256`.
    package let algorithm: String
    /// False if only the public key is known.
    package let canSign: Bool
    /// libcrypto's key never changes, and any thread may use it.
    private let key: OpaquePointer

    /// - Parameters:
    ///   - privateKey: PEM, or the secret for HMAC.
    ///   - publicKey: PEM of a key or a certificate.
    package convenience init(
        algorithm: String, privateKey: [UInt8]?, publicKey: [UInt8]?
    ) throws(KeyError) {
        let publicKey = algorithm.hasPrefix("HS") ? nil : publicKey
        try self.init(algorithm, privateKey ?? publicKey, isPrivate: privateKey != nil)
        guard canSign else { return }
        // A key may be too short for its algorithm.
        guard let signature = sign([0]) else { throw .unfit(isPrivate: true) }
        guard let publicKey else { return }
        let other = try WebTokenKey(algorithm, publicKey, isPrivate: false)
        guard other.verify([0], signature: signature) else { throw .mismatch }
    }

    private init(_ algorithm: String, _ bytes: [UInt8]?, isPrivate: Bool) throws(KeyError) {
        guard let (scheme, bits) = Self.scheme(of: algorithm) else { throw .unknownAlgorithm }
        guard let bytes else { throw .missing }
        let count = CInt(clamping: bytes.count)
        guard let key = kvd_token_key_read(CInt(scheme), bits, isPrivate ? 1 : 0, bytes, count)
        else { throw .unfit(isPrivate: isPrivate) }
        (self.algorithm, self.key, canSign) = (algorithm, key, isPrivate)
    }

    deinit { kvd_token_key_free(key) }

    private static func scheme(of algorithm: String) -> (Int, bits: CInt)? {
        if algorithm == "EdDSA" { return (kvd_scheme_eddsa, 512) }
        let schemes = [
            "HS": kvd_scheme_hmac, "RS": kvd_scheme_rsa, "PS": kvd_scheme_pss,
            "ES": kvd_scheme_ecdsa,
        ]
        guard let scheme = schemes[String(algorithm.prefix(2))],
            let bits = [256, 384, 512].first(where: { "\($0)" == algorithm.dropFirst(2) })
        else { return nil }
        return (scheme, CInt(bits))
    }

    /// Takes milliseconds with RSA.
    func sign(_ text: [UInt8]) -> [UInt8]? {
        var signature = [UInt8](repeating: 0, count: kvd_signature_bytes_max)
        let count = canSign ? kvd_token_sign(key, text, text.count, &signature) : 0
        return count > 0 ? Array(signature.prefix(Int(count))) : nil
    }

    func verify(_ text: [UInt8], signature: [UInt8]) -> Bool {
        kvd_token_verify(key, text, text.count, signature, signature.count) == 1
    }
}
