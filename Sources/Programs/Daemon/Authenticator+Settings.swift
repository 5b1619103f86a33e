import ServerSettings
import StorageIO
import V3API

extension Authenticator {
    private static let keyBytesMax = 1 << 20

    /// Reads the keys that `--auth-token` names. Blocks.
    static func load(
        _ configuration: ServerConfiguration
    ) throws(ConfigurationError) -> Authenticator {
        let settings = configuration.tokens
        return Authenticator(
            tokens: try tokens(settings.kind), lifetimeSeconds: settings.lifetimeSeconds,
            bcryptCost: settings.bcryptCost)
    }

    private static func tokens(_ kind: TokenSettings.Kind) throws(ConfigurationError) -> Tokens {
        switch kind {
        case .off: return .off
        case .simple: return .simple
        case .jwt(let algorithm, let privateFile, let publicFile):
            let (secret, open) = (try privateFile.map(read), try publicFile.map(read))
            do {
                return .web(
                    try WebTokenKey(algorithm: algorithm, privateKey: secret, publicKey: open))
            } catch {
                throw fault(error, algorithm, files: (privateFile ?? "", publicFile ?? ""))
            }
        }
    }

    private static func read(_ path: String) throws(ConfigurationError) -> [UInt8] {
        let bytes: [UInt8]
        do {
            let file = try PosixStorage().open(path, for: .reading)
            bytes = try file.read(count: keyBytesMax + 1, at: 0)
        } catch {
            throw ConfigurationError(
                .start, "-auth-token: cannot read \(path): \(error.problem)",
                advice: "Check the path, and that kvd's user may read the file.")
        }
        guard bytes.count > keyBytesMax else { return bytes }
        throw ConfigurationError(
            .start, "-auth-token: \(path) has more than \(keyBytesMax) bytes",
            advice: "Name a file that holds the key.")
    }

    private static func fault(
        _ error: WebTokenKey.KeyError, _ algorithm: String, files: (private: String, public: String)
    ) -> ConfigurationError {
        let (text, advice) =
            switch error {
            case .unknownAlgorithm: ("there is no sign-method \(algorithm)", "Use RS256.")
            case .missing:
                (
                    "\(algorithm) lacks its key",
                    "Add priv-key=FILE, with the same file on all members."
                )
            case .unfit(let isPrivate):
                (
                    "\(isPrivate ? files.private : files.public) has no "
                        + "\(isPrivate ? "private" : "public") key for \(algorithm)",
                    "HS needs a secret, RS and PS an RSA key, ES a key on the curve of its size, "
                        + "and EdDSA an Ed25519 key. Keys are PEM, and not encrypted."
                )
            case .mismatch:
                (
                    "\(files.public) is not the public key of \(files.private)",
                    "Remove pub-key: the private key is enough."
                )
            }
        return ConfigurationError(.start, "-auth-token: \(text)", advice: advice)
    }
}
