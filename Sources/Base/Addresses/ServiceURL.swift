/// The URL of a service, such as `--discovery`: an endpoint and a path.
///
///     http://disc:2379/v2/keys/_etcd/registry/TOKEN    https://discovery.example/TOKEN
///
/// Unlike in a member's URL, the port is optional. As in etcd, the query and fragment are ignored.
package struct ServiceURL: Equatable, Sendable, CustomStringConvertible {
    /// Scheme, host and port. The default port is the scheme's.
    package let endpoint: EndpointURL
    /// The path with its leading slash and without trailing ones, or empty.
    package let path: String
    /// The text as given, because member ids are hashes of it.
    package let description: String

    package init(_ text: String) throws(EndpointURLError) {
        let parts = try URLSyntax(parsing: text)
        guard let scheme = EndpointURL.Scheme(rawValue: parts.scheme) else {
            throw EndpointURLError(code: .scheme, url: text)
        }
        guard parts.userInfo == nil else {
            throw EndpointURLError(
                code: .malformed(reason: "a user name cannot be used"), url: text)
        }
        let port = scheme == .http ? 80 : 443
        guard let (host, portText) = parts.hostAndPort ?? Self.bare(parts.authority),
            !host.isEmpty
        else { throw EndpointURLError(code: .noHostAndPort, url: text) }
        guard let number = portText.isEmpty ? UInt16(port) : UInt16(portText) else {
            throw EndpointURLError(code: .port, url: text)
        }
        endpoint = EndpointURL(scheme: scheme, host: host, port: number)
        var path = parts.path[...]
        while path.hasSuffix("/") { path = path.dropLast() }
        self.path = String(path)
        description = text
    }

    /// Splits an authority without a port.
    private static func bare(_ authority: String) -> (String, String)? {
        guard authority.hasPrefix("[") else { return (authority, "") }
        guard authority.hasSuffix("]") else { return nil }
        return (String(authority.dropFirst().dropLast()), "")
    }
}
