internal import Addresses
internal import Platform

/// etcd's checks after parsing, in its order. Source: `reference/cli.md` §3.
enum ConflictChecks {
    /// The longest election timeout that etcd accepts, in milliseconds.
    static let electionTimeoutMillisecondsMax: UInt64 = 50_000

    /// Returns the faults, and sets URL flags from the old address flags that replace them.
    ///
    /// - Parameter doubtful: flags whose values were refused. Checks that involve them are skipped.
    static func faults(
        in values: inout FlagValues, doubtful: Set<String> = []
    ) -> [ConfigurationError] {
        var faults = leftOverWords(values) + bootstrapFlags(values)
        faults += translateOldAddresses(&values)
        if doubtful.isDisjoint(with: ["advertise-client-urls", "proxy", "discovery-fallback"]) {
            faults += advertising(values)
        }
        if doubtful.isDisjoint(with: ["heartbeat-interval", "election-timeout"]) {
            faults += timeouts(values)
        }
        faults += DiscoveryFlags.faults(in: values)
        faults += memoryLimit(values)
        return faults
    }

    private static func leftOverWords(_ values: FlagValues) -> [ConfigurationError] {
        guard let word = values.leftOverWords.first else { return [] }
        let advice = values.booleanBeforeLeftOver.map {
            "A flag like -\($0) takes no separate word: write -\($0)=\(word)."
        }
        return [ConfigurationError(.check, "'\(word)' is not a valid flag", advice: advice)]
    }

    private static func bootstrapFlags(_ values: FlagValues) -> [ConfigurationError] {
        let set = ["discovery", "initial-cluster", "discovery-srv"].filter(values.isSet)
        guard set.count > 1 else { return [] }
        let text =
            "multiple discovery or bootstrap flags are set. "
            + "Choose one of \"initial-cluster\", \"discovery\" or \"discovery-srv\""
        let names = set.map { "-\($0)" }.joined(separator: " and ")
        return [ConfigurationError(.check, text, advice: "\(names) are set.")]
    }

    private static func translateOldAddresses(_ values: inout FlagValues) -> [ConfigurationError] {
        for (addr, bind, urls) in [
            ("peer-addr", "peer-bind-addr", "listen-peer-urls"),
            ("addr", "bind-addr", "listen-client-urls"),
        ] {
            // An address to advertise also determines the port to listen on.
            let isImplied = values.isSet(addr) && !values.isSet(bind) && !values.isSet(urls)
            guard isImplied, let address = try? OldAddress(values.text(addr)) else { continue }
            let everywhere = OldAddress.everywhere(port: address.port)
            let scheme = scheme(for: bind, values)
            values.set(urls, to: "\(scheme)://\(everywhere)", by: .derived(from: addr))
        }
        var faults: [ConfigurationError] = []
        for addr in ["peer-bind-addr", "peer-addr", "bind-addr", "addr"] where values.isSet(addr) {
            guard case .oldAddress(let urls)? = FlagTable.flag(addr)?.kind else {
                preconditionFailure("\(addr) is an old address flag")
            }
            guard !values.isSet(urls) else {
                let text = "Set only one of flags -\(urls) and -\(addr)"
                faults.append(ConfigurationError(.check, text, advice: "Keep -\(urls)."))
                continue
            }
            let url = "\(scheme(for: addr, values))://\(values.text(addr))"
            values.set(urls, to: url, by: .derived(from: addr))
        }
        return faults
    }

    private static func scheme(for addr: String, _ values: FlagValues) -> String {
        let prefix = addr.hasPrefix("peer-") ? "peer-" : ""
        let files = [values.text(prefix + "cert-file"), values.text(prefix + "key-file")]
        return files.allSatisfy(\.isEmpty) ? "http" : "https"
    }

    private static func advertising(_ values: FlagValues) -> [ConfigurationError] {
        let mayFallBack = values.isSet("discovery") && values.discoveryFallback == .proxy
        let mayBeProxy = values.proxy != .off || mayFallBack
        guard !mayBeProxy, values.role == .member, values.isSet("listen-client-urls"),
            !values.isSet("advertise-client-urls"), values.filePlaces == nil
        else { return [] }
        let text = "-advertise-client-urls is required when -listen-client-urls is set explicitly"
        let second =
            "When listening on specific address(es), this etcd process must advertise "
            + "accessible url(s) to each connected client."
        // A wildcard address cannot be advertised.
        let example = values.listenClientUrls.map { url in
            url.isUnspecifiedHost ? "\(url.scheme)://THIS-HOST:\(url.portText)" : "\(url)"
        }
        let advice = "Add -advertise-client-urls \(example.joined(separator: ","))."
        return [ConfigurationError(.check, text, second: second, advice: advice)]
    }

    /// A smaller number was meant as megabytes.
    private static func memoryLimit(_ values: FlagValues) -> [ConfigurationError] {
        guard let bytes = values.maxMemoryBytes, bytes < MemoryLimit.bytesMin else { return [] }
        let text = "-max-memory-bytes[\(bytes)] should be 0, or at least \(MemoryLimit.bytesMin)"
        return [ConfigurationError(.check, text, advice: "It counts bytes: 1 GiB is \(1 << 30).")]
    }

    private static func timeouts(_ values: FlagValues) -> [ConfigurationError] {
        let (heartbeat, election) = (values.heartbeatInterval, values.electionTimeout)
        var faults: [ConfigurationError] = []
        if heartbeat == 0 {
            // etcd divides by it and panics.
            let text = "-heartbeat-interval[0ms] should be at least 1ms"
            let advice = "The default is \(FlagValues.defaults.heartbeatInterval)."
            faults.append(ConfigurationError(.check, text, advice: advice))
        }
        let (least, overflows) = heartbeat.multipliedReportingOverflow(by: 5)
        if overflows || least > election {
            let text =
                "-election-timeout[\(election)ms] should be at least as 5 times as "
                + "-heartbeat-interval[\(heartbeat)ms]"
            let advice = overflows ? nil : "Set -election-timeout to \(least) or more."
            faults.append(ConfigurationError(.check, text, advice: advice))
        }
        if election > electionTimeoutMillisecondsMax {
            let text =
                "-election-timeout[\(election)ms] is too long, and should be set less than "
                + "\(electionTimeoutMillisecondsMax)ms"
            faults.append(ConfigurationError(.check, text))
        }
        return faults
    }
}
