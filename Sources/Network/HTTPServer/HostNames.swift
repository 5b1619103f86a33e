package import NIOHTTP1
internal import TextFormats

/// `--host-whitelist`: the host names that requests without TLS may use for this server, as in etcd
/// 3.
///
/// If the name of a web page resolves to this server's address, a browser treats the server as part
/// of the page and lets it read all responses (DNS rebinding). Such requests name the page's host.
package struct HostNames: Sendable {
    private let names: Set<String>

    /// - Parameter names: the value of the flag. If it is empty or contains `*`, all names are
    ///   allowed.
    package init(_ names: Set<String>) {
        self.names = names.contains("*") ? [] : Set(names.map { $0.lowercased() })
    }

    package var admitsAll: Bool { names.isEmpty }

    package func admits(_ headers: HTTPHeaders) -> Bool {
        admitsAll || contains(WebAddress(scheme: "http", authority: Self.host(headers)).host)
    }

    package func contains(_ name: String) -> Bool { names.contains(name) }

    package static func host(_ headers: HTTPHeaders) -> String {
        headers.first(name: "Host")?.cut(toBytes: WebAddress.bytesMax) ?? ""
    }

    /// Returns the body of the 421 response to a request with another name.
    package static func refusal(_ headers: HTTPHeaders) -> String {
        let host = WebAddress(scheme: "http", authority: host(headers)).host
        return """
            421 Misdirected Request: this server is not known by the host name "\(host)".
            Use https://, or add the name to --host-whitelist if it is right.

            """
    }
}

/// The address of a web page or of a request.
package struct WebAddress: Equatable {
    /// A header is cut to this size. A host name has at most 253 bytes.
    package static let bytesMax = 512

    package let scheme: String
    /// In lower case. An IPv6 address has no brackets.
    package let host: String
    package let port: String

    /// Returns nil if there is no host, as in the origin `null` of a page from a file.
    package init?(_ url: String) {
        guard let colon = url.firstIndex(of: ":"), url[colon...].hasPrefix("://") else {
            return nil
        }
        self.init(
            scheme: url[..<colon].lowercased(), authority: String(url[colon...].dropFirst(3)))
    }

    /// - Parameter authority: `HOST` or `HOST:PORT`. Browsers leave out the scheme's default port.
    package init(scheme: String, authority: String) {
        self.scheme = scheme
        let authority = authority.lowercased()
        let end =
            authority.hasPrefix("[")
            ? authority.firstIndex(of: "]").map { authority.index(after: $0) }
            : authority.firstIndex(of: ":")
        let name = authority[..<(end ?? authority.endIndex)]
        host = name.hasPrefix("[") ? String(name.dropFirst().dropLast()) : String(name)
        let port = authority[(end ?? authority.endIndex)...].dropFirst()
        self.port = port.isEmpty ? (scheme == "https" ? "443" : "80") : String(port)
    }
}
