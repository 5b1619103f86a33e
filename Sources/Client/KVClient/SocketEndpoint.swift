internal import Foundation

/// An endpoint that names a unix socket: `unix:///run/kvd.sock`, or `unix://clients:0` for a file
/// in the working directory. `unixs://` adds TLS.
package struct SocketEndpoint: Sendable {
    package let path: String
    package let isSecure: Bool
    /// Without trailing slashes.
    let text: String

    /// Returns nil for all other endpoints.
    package init?(_ endpoint: String) {
        isSecure = endpoint.hasPrefix("unixs://")
        let scheme = isSecure ? "unixs://" : "unix://"
        guard endpoint.hasPrefix(scheme) else { return nil }
        var name = endpoint.dropFirst(scheme.count)
        while name.hasSuffix("/") { name.removeLast() }
        guard let path = name.removingPercentEncoding, !path.isEmpty else { return nil }
        (self.path, text) = (path, scheme + name)
    }

    /// nil without TLS. As for etcd's client, the file's name without a port is the host.
    var serverName: ServerName? {
        guard isSecure else { return nil }
        let file = path.split(separator: "/").last ?? ""
        let host = file[..<(file.lastIndex(of: ":") ?? file.endIndex)]
        return .socket(String(host).filter { $0 != "[" && $0 != "]" })
    }

    /// Returns the path and query of a request's URL, or nil if it is not for this socket.
    package func target(of url: String) -> String? {
        let rest = url.utf8.dropFirst(text.utf8.count)
        guard url.utf8.starts(with: text.utf8), rest.first == UInt8(ascii: "/") else { return nil }
        return String(decoding: rest, as: UTF8.self)
    }

    /// Returns a request's URL in the form of AsyncHTTPClient, or nil if it is not for this socket.
    func libraryURL(of url: String) -> String? {
        target(of: url).map { "\(isSecure ? "https" : "http")+unix://\(escapedPath)\($0)" }
    }

    private var escapedPath: String {
        path.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? path
    }
}
