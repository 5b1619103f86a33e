package import Addresses

/// This member's addresses, used to detect a discovery URL that points to the member itself.
///
/// A member answers clients only once its cluster exists, so it would wait for itself forever. The
/// token must be on a running cluster.
package struct OwnAddresses: Sendable {
    /// The configured URLs with their flags.
    package let urls: [(flag: String, url: EndpointURL)]

    package init(_ lists: [(flag: String, urls: [EndpointURL])]) {
        urls = lists.flatMap { list in list.urls.map { (list.flag, $0) } }
    }

    /// Returns warnings to log before registering at `url`.
    package func warnings(about url: ServiceURL, resolve: HostResolver.Resolve) -> [DiscoveryNote] {
        if let note = selfReference(url, resolve) { return [note] }
        return unreachable(from: url, resolve)
    }

    /// Warns about advertised loopback and wildcard addresses. Loopback is fine if the discovery
    /// service runs on this machine, too.
    private func unreachable(
        from url: ServiceURL, _ resolve: HostResolver.Resolve
    ) -> [DiscoveryNote] {
        let isServiceHere = (resolve(url.endpoint.host) ?? "").isLoopbackAddress
        return urls.filter { $0.flag.contains("advertise") }.compactMap { flag, own in
            let isHere = (resolve(own.host) ?? "").isLoopbackAddress
            guard own.isUnspecifiedHost || (isHere && !isServiceHere) else { return nil }
            return DiscoveryNote(
                .warning,
                """
                --\(flag) \(own) leads every other machine to itself: unless all members are on \
                this machine, start it with an address of it that the others can reach
                """)
        }
    }

    private func selfReference(
        _ url: ServiceURL, _ resolve: HostResolver.Resolve
    ) -> DiscoveryNote? {
        let target = resolve(url.endpoint.host) ?? url.endpoint.host
        guard let own = urls.first(where: { leads(to: $0.url, target, url.endpoint, resolve) })
        else { return nil }
        return DiscoveryNote(
            .warning,
            """
            the discovery URL \(url) leads to this member itself (--\(own.flag) \(own.url)), which \
            answers only when its cluster is formed. The token must be on another cluster that is \
            already running, or on a discovery service: start one with `kvd discovery`
            """)
    }

    private func leads(
        to own: EndpointURL, _ target: String, _ endpoint: EndpointURL,
        _ resolve: HostResolver.Resolve
    ) -> Bool {
        guard own.port == endpoint.port else { return false }
        if own.isUnspecifiedHost {
            // A wildcard listener includes loopback and all other addresses of this member.
            let hosts = urls.map { resolve($0.url.host) ?? $0.url.host }
            return target.isLoopbackAddress || hosts.contains(target)
        }
        return (resolve(own.host) ?? own.host) == target
    }
}

extension String {
    fileprivate var isLoopbackAddress: Bool { hasPrefix("127.") || self == "::1" }
}
