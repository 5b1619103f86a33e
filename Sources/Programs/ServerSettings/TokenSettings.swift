internal import TextFormats

/// The settings for the tokens and passwords of the v3 API.
package struct TokenSettings: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        /// Only certificates identify callers.
        case off
        case simple
        case jwt(algorithm: String, privateKeyFile: String?, publicKeyFile: String?)
    }

    package private(set) var kind = Kind.simple
    package private(set) var lifetimeSeconds = Int64(FlagValues.defaults.authTokenTtl)
    package private(set) var bcryptCost = Int(FlagValues.defaults.bcryptCost)

    private static let algorithms =
        ["HS", "RS", "PS", "ES"].flatMap { [$0 + "256", $0 + "384", $0 + "512"] } + ["EdDSA"]
    private static let bcryptCosts: ClosedRange<UInt64> = 4...31
    private static let form =
        "Write simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m."

    init() {}

    init(_ values: FlagValues) {
        // The flag's check has refused a malformed text.
        self = (try? TokenSettings(parsing: values.authToken)) ?? TokenSettings()
        // As in etcd, the default replaces a cost that bcrypt lacks, and a lifetime of 0.
        if Self.bcryptCosts.contains(values.bcryptCost) {
            bcryptCost = Int(values.bcryptCost)
        }
        if kind == .simple, values.authTokenTtl > 0 {
            lifetimeSeconds = Int64(clamping: values.authTokenTtl)
        }
    }

    /// Reads `--auth-token`. As in etcd, unknown options are ignored.
    init(parsing text: String) throws(ValueError) {
        let words = text.split(separator: ",", omittingEmptySubsequences: false)
        var options: [Substring: String] = [:]
        for word in words.dropFirst() {
            let pair = word.split(separator: "=", omittingEmptySubsequences: false)
            guard pair.count == 2, options.updateValue(String(pair[1]), forKey: pair[0]) == nil
            else { throw ValueError("auth: invalid auth options", advice: Self.form) }
        }
        switch words[0] {
        case "": kind = .off
        case "simple": kind = .simple
        case "jwt": try readWebOptions(options.filter { !$0.value.isEmpty })
        default: throw ValueError("auth: invalid auth options", advice: Self.form)
        }
    }

    private mutating func readWebOptions(_ options: [Substring: String]) throws(ValueError) {
        guard let algorithm = options["sign-method"], Self.algorithms.contains(algorithm) else {
            throw ValueError(
                "auth: invalid auth signature method",
                advice: "Set sign-method to one of: \(Self.algorithms.joined(separator: ", ")).")
        }
        kind = .jwt(
            algorithm: algorithm, privateKeyFile: options["priv-key"],
            publicKeyFile: options["pub-key"])
        guard let text = options["ttl"] else { return }
        guard let ttl = GoValue.duration(text), ttl >= .seconds(1) else {
            throw ValueError("auth: invalid auth options", advice: "Write ttl as 1s or more.")
        }
        lifetimeSeconds = ttl.components.seconds
    }
}
