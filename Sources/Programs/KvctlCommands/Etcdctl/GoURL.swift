internal import Addresses
internal import KVClient
internal import TextFormats

/// An endpoint's URL that can be changed and printed, like a `URL` of Go's `net/url`.
struct GoURL: Equatable, Sendable {
    var scheme = ""
    var opaque = ""
    /// Includes the port.
    var host = ""
    /// Not percent-encoded.
    var path: [UInt8] = []
    var query = ""

    init(parsing text: String) throws(ClusterError) {
        do throws(EndpointURLError) {
            let parts = try URLSyntax(parsing: text, allowsEscapedNames: true)
            (scheme, opaque, query) = (parts.scheme, parts.opaque, parts.query)
            host = (parts.userInfo.map { $0 + "@" } ?? "") + parts.authority
            path = try parts.decodedPath()
        } catch {
            throw ClusterError(GoText.escapingInvisible(error.description))
        }
    }

    /// `host` without a user and a password, which Go does not send to an endpoint.
    var address: Substring {
        host.lastIndex(of: "@").map { host[host.index(after: $0)...] } ?? host[...]
    }

    var text: String {
        var text = scheme.isEmpty ? "" : scheme + ":"
        if !opaque.isEmpty {
            text += opaque
        } else {
            if !scheme.isEmpty || !host.isEmpty, !host.isEmpty || !path.isEmpty { text += "//" }
            text += host
            if let first = path.first, first != Self.slash, !host.isEmpty { text += "/" }
            text += PercentEncoding.path(path)
        }
        return query.isEmpty ? text : text + "?" + query
    }

    private static let slash = UInt8(ascii: "/")
}
