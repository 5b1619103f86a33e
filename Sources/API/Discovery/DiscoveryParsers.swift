import NameLookup

/// Entry points to the parsers of external input, for `Fuzzing`. Each returns a text, so that two
/// results can be compared, or nil if the input is refused.
package enum DiscoveryParsers {
    package static func dnsAnswer(_ bytes: [UInt8]) -> String? {
        guard let message = DNSMessage(parsing: bytes) else { return nil }
        // Targets are used as host names.
        for case .service(_, _, _, let target) in message.records {
            precondition(DNSName(labels: target.labels) != nil, "an SRV target is an invalid name")
        }
        return "\(message) \(message.records)"
    }

    /// Returns the question in an answer, encoded as a request.
    package static func dnsQuestion(ofAnswer bytes: [UInt8]) -> [UInt8]? {
        DNSMessage(parsing: bytes).map { $0.question.encoded(id: $0.id) }
    }

    package static func registryAnswer(status: Int, storeIndex: String?, body: [UInt8]) -> String? {
        switch RegistryAnswer(status: status, storeIndex: storeIndex, body: body) {
        case .unavailable, .unknown: nil
        case let read: "\(read)"
        }
    }

    package static func tokenRoute(method: String, path: String, query: String) -> String? {
        switch TokenRoute(method: method, path: path, query: query) {
        case .absent, .methodNotAllowed: nil
        case let route: "\(route)"
        }
    }

    package static func resolverServers(_ resolvConf: String) -> [String] {
        ResolverSettings(resolvConf: resolvConf).servers.map { "\($0)" }
    }
}
