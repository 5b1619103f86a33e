package import Addresses

/// Discovery: the checks of its flags, and the discovery service's defaults.
enum DiscoveryFlags {
    /// Sets the discovery service's defaults. Its ports differ from a member's, so that both can
    /// run on one machine, and it advertises the URLs that it listens on.
    static func addDefaults(to values: inout FlagValues) {
        guard values.role == .discoveryService else { return }
        func add(_ name: String, _ text: String) {
            if !values.isSet(name) { values.set(name, to: text, by: .derived(from: "discovery")) }
        }
        add("name", "discovery")
        add("listen-client-urls", "http://localhost:8087")
        add("listen-peer-urls", "http://localhost:8088")
        add("advertise-client-urls", values.text("listen-client-urls"))
        add("initial-advertise-peer-urls", values.text("listen-peer-urls"))
        guard !values.isSet("discovery"), !values.isSet("discovery-srv") else { return }
        let urls = values.text("initial-advertise-peer-urls").split(separator: ",")
        let pairs = urls.map { "\(values.name)=\($0)" }
        add("initial-cluster", pairs.joined(separator: ","))
    }

    static func faults(in values: FlagValues) -> [ConfigurationError] {
        var faults: [ConfigurationError] = []
        if let fault = tokenFault(values.discovery) { faults.append(fault) }
        // The proxy is only used with a discovery URL.
        let proxy = values.discovery.isEmpty ? "" : values.text("discovery-proxy")
        if !proxy.isEmpty, HTTPProxy(proxy) == nil {
            let text =
                "-discovery-proxy \(proxy.withoutPasswordOfURL) is not the http URL of a proxy"
            faults.append(
                ConfigurationError(
                    .check, text,
                    advice: "Write it like http://10.0.0.1:3128 or http://USER:PASSWORD@HOST:PORT.")
            )
        }
        let advertised = values.advertiseUrl
        if !advertised.isEmpty, (try? ServiceURL(advertised)) == nil {
            faults.append(
                ConfigurationError(
                    .check, "-advertise-url \(advertised) is not an http or https URL",
                    advice: "Write it like http://discovery.example:8087."))
        }
        let serviceFlags = ["token-ttl", "advertise-url"].filter(values.isSet)
        if values.role == .member, let flag = serviceFlags.first {
            faults.append(
                ConfigurationError(
                    .check, "-\(flag) is a flag of the discovery service",
                    advice: "Start that with: kvd discovery -\(flag) …"))
        }
        return faults
    }

    static func tokenFault(_ text: String) -> ConfigurationError? {
        guard !text.isEmpty else { return nil }
        let url: ServiceURL
        do throws(EndpointURLError) { url = try ServiceURL(text) } catch {
            let problem = "\(error)".replacing(text, with: text.withoutPasswordOfURL)
            return ConfigurationError(
                .check, "-discovery is not a URL: \(problem)", advice: error.advice)
        }
        guard url.path.isEmpty else { return nil }
        return ConfigurationError(
            .check, "-discovery \(text) has no token",
            advice: "Get a whole URL from the service: curl '\(url.endpoint)/new?size=3'.")
    }
}

extension ServerConfiguration {
    /// The validated URL of `--discovery`, or nil.
    package var discoveryURL: ServiceURL? {
        guard case .discovery(let text) = bootstrap else { return nil }
        return try? ServiceURL(text)
    }

    /// The validated proxy of `--discovery-proxy`, or nil.
    package var discoveryProxyURL: HTTPProxy? { discoveryProxy.flatMap { HTTPProxy($0) } }
}
