package import Addresses

/// The ports that etcd 3 added, and the options of all ports.
package struct PortSettings: Equatable, Sendable {
    /// `--listen-metrics-urls`
    package var metricsURLs: [EndpointURL] = []
    /// `--listen-client-urls`, if `--listen-client-http-urls` takes the HTTP API away from them.
    /// They serve only gRPC.
    package var grpcURLs: [EndpointURL] = []
    /// `--socket-reuse-port`
    package var reusesPort = false
    /// See `ServerConfiguration.legacyURLs`.
    var legacyURLs: [EndpointURL] = []
}

extension ServerConfiguration {
    mutating func readPorts(_ values: FlagValues) {
        ports.metricsURLs = values.listenMetricsUrls
        ports.reusesPort = values.socketReusePort
        ports.legacyURLs = Self.legacyURLs(values)
        // The proxy of etcd ignores the flag.
        guard !values.listenClientHttpUrls.isEmpty, proxy.mode == .off else { return }
        (ports.grpcURLs, listenClientURLs) = (listenClientURLs, values.listenClientHttpUrls)
    }

    /// The URLs that use the certificate of the client port if they are `https`.
    package var urlsWithClientTLS: [EndpointURL] {
        listenClientURLs + (proxy.mode == .off ? ports.metricsURLs : [])
            + (hasClientPortCertificate ? ports.grpcURLs : [])
    }

    var hasClientPortCertificate: Bool {
        (clientTLS.certificateFile != nil && clientTLS.keyFile != nil) || clientTLS.isAutomatic
    }

    var portFindings: ConfigurationProblems {
        var findings = sharedAddressFindings
        if let url = ports.metricsURLs.first(where: { $0.scheme == .https }),
            !hasClientPortCertificate
        {
            findings.refuse(
                "\(spelling("listen-metrics-urls")): \(url) needs a certificate",
                advice:
                    "Set \(spelling("cert-file")) and \(spelling("key-file")), or write http://.")
        }
        let served = Set(listenClientURLs.map(\.port))
        if !ports.grpcURLs.isEmpty,
            !advertisedClientURLs.contains(where: { served.contains($0.port) })
        {
            findings.warn(
                "\(spelling("advertise-client-urls")) has no port of "
                    + "\(spelling("listen-client-http-urls")): clients that take their endpoints "
                    + "from the list of members do not reach the v2 API")
        }
        return findings
    }

    /// With `--socket-reuse-port` the system would allow this, and spread the connections.
    private var sharedAddressFindings: ConfigurationProblems {
        let clientFlag = ports.grpcURLs.isEmpty ? "listen-client-urls" : "listen-client-http-urls"
        var findings = ConfigurationProblems()
        var owners: [String: String] = [:]
        for (flag, urls) in [
            ("listen-peer-urls", ports.reusesPort ? listenPeerURLs : []),
            ("listen-client-urls", ports.grpcURLs), (clientFlag, listenClientURLs),
            ("listen-metrics-urls", ports.metricsURLs),
        ] {
            for url in urls where url.port != 0 {
                guard let owner = owners.updateValue(flag, forKey: url.address), owner != flag
                else { continue }
                findings.refuse(
                    "\(spelling(owner)) and \(spelling(flag)) both have \(url.address)",
                    advice: "Give each its own port.")
            }
        }
        return findings
    }
}
