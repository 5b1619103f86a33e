package import Addresses

/// The kind of server, selected by a word before the flags.
package enum ServerRole: Equatable, Sendable {
    case member
    /// `kvd discovery`: a member that serves the discovery API instead of the client API.
    case discoveryService

    init(_ arguments: [String]) {
        self = arguments.first == "discovery" ? .discoveryService : .member
    }

    /// The words that select this role.
    var words: [String] { self == .discoveryService ? ["discovery"] : [] }
}

/// The settings of `kvd discovery` only.
package struct DiscoveryServiceSettings: Equatable, Sendable {
    /// nil to keep tokens forever.
    package var tokenTTL: Duration?
    /// The URL before the token in answers, or nil to use the host that the client called.
    package var advertisedURL: ServiceURL?

    init(_ values: FlagValues) {
        tokenTTL = values.tokenTtl
        advertisedURL = try? ServiceURL(values.advertiseUrl)
    }
}
