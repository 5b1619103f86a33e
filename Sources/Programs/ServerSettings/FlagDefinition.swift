/// A flag's name, syntax and meaning, without the type of its value.
struct FlagDefinition: Sendable {
    enum Kind: Sendable, Equatable {
        case text
        /// One of Go's booleans. On the command line it needs `=`, and the flag alone means true.
        case boolean
        /// An unsigned number within a range, in any of Go's notations.
        case unsigned(ClosedRange<UInt64>)
        case choice([String])
        /// Comma-separated URLs of the form `http://host:port`.
        case urls
        /// Comma-separated CORS origins, or `*`.
        case origins
        /// A TLS version, or nothing for the default.
        case tlsVersion
        /// Comma-separated names of cipher suites.
        case cipherSuites
        case syntax(ValueSyntax)
        /// etcd 0.4's `IP:PORT`, which sets the given URL flag.
        case oldAddress(for: String)
        /// A flag of etcd 0.4 without effect. Takes any value or none.
        case ignored
        /// A flag of etcd 0.4 whose use is an error.
        case withdrawn
        /// A flag of etcd 3 without effect in kvd.
        case withoutEffect(isBoolean: Bool, why: String)
        /// A flag of etcd 3 that would be unsafe to ignore. Any value but an empty one is an error.
        case refused(reason: String, advice: String)
    }

    /// The headings of the help text, in order.
    enum Group: String, CaseIterable, Sendable {
        case member = "Member"
        case clustering = "Clustering"
        case proxy = "Proxy"
        case security = "Security"
        case logging = "Logging"
        case unsafe = "Unsafe"
        case own = "Additions of kvd"
        case service = "Discovery service (kvd discovery)"
        case experimental = "Experimental"
        case information = "Information"
        case old = "Flags of etcd 0.4"
        case etcd3 = "Flags of etcd 3"
    }

    let name: String
    let kind: Kind
    let defaultValue: String
    let group: Group
    /// The first release with this flag, etcd's or kvd's.
    let since: String
    /// One or two sentences for the help text.
    let meaning: String

    init(
        _ name: String, _ kind: Kind, default defaultValue: String = "", _ group: Group,
        since: String = "2.0", _ meaning: String
    ) {
        self.name = name
        self.kind = kind
        self.defaultValue = defaultValue
        self.group = group
        self.since = since
        self.meaning = meaning
    }

    /// Whether the flag may stand alone on the command line. It then takes no following word.
    var isBooleanLike: Bool {
        switch kind {
        case .boolean, .ignored, .withoutEffect(isBoolean: true, _): true
        default: false
        }
    }

    /// Whether etcd 3 added the flag. Its use shows that kvd replaces one.
    var isOfEtcd3: Bool { since.hasPrefix("3.") }

    var isWithoutEffect: Bool {
        if case .withoutEffect = kind { true } else { false }
    }

    /// Returns the warning for a flag without effect, or nil for all others.
    ///
    /// - Parameter variable: the variable that set the flag, or nil for the command line.
    func noteOnUse(by variable: String? = nil) -> ConfigurationNote? {
        switch kind {
        case .ignored:
            ConfigurationNote(
                .warning, "flags", "flag \"-\(name)\" is no longer supported - ignoring.")
        case .withoutEffect(_, let why):
            ConfigurationNote(
                .warning, "flags",
                (variable.map { "environment variable \($0)" } ?? "flag \"-\(name)\"")
                    + " has no effect: \(why)")
        default: nil
        }
    }

    /// The part of the flag's environment variables after `ETCD_` and `KVD_`.
    var environmentSuffix: String {
        name.uppercased().replacing("-", with: "_")
    }
}
