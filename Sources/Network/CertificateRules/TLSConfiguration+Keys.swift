package import NIOSSL

extension TLSConfiguration {
    /// Adds P-521 and Ed25519 to BoringSSL's defaults. etcd's `--auto-tls` makes P-521 keys.
    package mutating func acceptKeysOfGo() {
        verifySignatureAlgorithms = [
            .ecdsaSecp256R1Sha256, .rsaPssRsaeSha256, .rsaPkcs1Sha256, .ed25519,
            .ecdsaSecp384R1Sha384, .rsaPssRsaeSha384, .rsaPkcs1Sha384,
            .ecdsaSecp521R1Sha512, .rsaPssRsaeSha512, .rsaPkcs1Sha512, .rsaPkcs1Sha1,
        ]
        // In TLS 1.2, this list also limits the curves of certificates.
        curves = [.x25519_MLKEM768, .x25519, .secp256r1, .secp384r1, .secp521r1]
    }
}
