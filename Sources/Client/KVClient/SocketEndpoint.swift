internal import Foundation

/// An endpoint that names a unix socket: `unix:///run/kvd.sock`, or `unix://clients:0` for a file
/// in the working directory.
package struct SocketEndpoint: Sendable {
    private static let scheme = "unix://"

    package let path: String
    /// Without trailing slashes.
    let text: String

    /// Returns nil for all other endpoints.
    package init?(_ endpoint: String) {
        guard endpoint.hasPrefix(Self.scheme) else { return nil }
        var name = endpoint.dropFirst(Self.scheme.count)
        while name.hasSuffix("/") { name.removeLast() }
        guard let path = name.removingPercentEncoding, !path.isEmpty else { return nil }
        (self.path, text) = (path, Self.scheme + name)
    }

    /// Returns the path and query of a request's URL, or nil if it is not for this socket.
    package func target(of url: String) -> String? {
        let rest = url.utf8.dropFirst(text.utf8.count)
        guard url.utf8.starts(with: text.utf8), rest.first == UInt8(ascii: "/") else { return nil }
        return String(decoding: rest, as: UTF8.self)
    }

    /// Returns a request's URL in the form of AsyncHTTPClient, or nil if it is not for this socket.
    func libraryURL(of url: String) -> String? {
        target(of: url).map { "http+unix://\(escapedPath)\($0)" }
    }

    private var escapedPath: String {
        path.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? path
    }
}
