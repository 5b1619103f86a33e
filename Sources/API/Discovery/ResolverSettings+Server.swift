package import Addresses
import NIOCore
package import NameLookup

extension ResolverSettings {
    /// Parses `--dns-server`: `HOST`, `HOST:PORT` or `[ADDRESS]:PORT`. Returns nil if it is
    /// malformed or the host has no address.
    package init?(server text: String, resolve: HostResolver.Resolve) {
        var host = text
        var port = Self.port
        if let url = try? EndpointURL("http://\(text)") {
            host = url.host
            if !url.portText.isEmpty { port = Int(url.port) }
        } else if text.hasPrefix("["), text.hasSuffix("]") {
            host = String(text.dropFirst().dropLast())
        }
        guard port > 0, let address = resolve(host),
            let server = try? SocketAddress(ipAddress: address, port: port)
        else { return nil }
        self.init(servers: [server])
    }
}
