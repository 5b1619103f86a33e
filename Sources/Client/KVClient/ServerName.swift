/// The name for which a server needs a certificate.
enum ServerName: Hashable, Sendable {
    case host(String)
    /// The host in the name of a unix socket.
    case socket(String)

    /// The certificate must be for one of these.
    var hosts: [String] {
        switch self {
        case .host(let host): [host]
        case .socket(let host): [host, "localhost"]
        }
    }

    /// swift-nio-ssl knows no host of a socket, and refuses one with an underscore.
    var needsOwnCheck: Bool {
        if case .host(let host) = self { host.contains("_") } else { true }
    }
}
