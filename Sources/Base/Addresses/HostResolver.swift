/// Compares URLs by address: `localhost` and `127.0.0.1` are the same host.
package enum HostResolver {
    /// Returns a host's first address as text, or nil if it has none.
    package typealias Resolve = (String) -> String?

    /// Whether two lists contain the same URLs. Resolves host names if the texts differ.
    package static func areEqual(_ a: [EndpointURL], _ b: [EndpointURL], resolve: Resolve) -> Bool {
        if Set(a) == Set(b) { return true }
        guard a.count == b.count else { return false }
        return Set(a.map { resolved($0, resolve) }) == Set(b.map { resolved($0, resolve) })
    }

    private static func resolved(_ url: EndpointURL, _ resolve: Resolve) -> EndpointURL {
        guard !url.isUnixSocket else { return url }
        let address = resolve(url.host) ?? url.host
        return EndpointURL(scheme: url.scheme, host: address, port: url.port)
    }
}
