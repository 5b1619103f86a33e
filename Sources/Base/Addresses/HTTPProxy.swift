/// An HTTP proxy from `--discovery-proxy`: `http://USER:PASSWORD@HOST:PORT`. Only the host is
/// required.
package struct HTTPProxy: Equatable, Sendable, CustomStringConvertible {
    package let endpoint: EndpointURL
    /// The value of `Proxy-Authorization`, or nil without a user.
    package let authorization: String?

    package init(_ endpoint: EndpointURL) { (self.endpoint, authorization) = (endpoint, nil) }

    /// Returns nil if the text is no URL of a plain HTTP proxy.
    package init?(_ text: String) {
        let url = text.contains("://") ? text : "http://\(text)"
        guard let parts = try? URLSyntax(parsing: url), parts.scheme == "http" else { return nil }
        let bare = "\(parts.scheme)://\(parts.authority)\(parts.path)"
        guard let service = try? ServiceURL(bare), service.path.isEmpty else { return nil }
        endpoint = service.endpoint
        authorization = parts.userInfo.map { "Basic " + Self.credentials($0).base64Encoded }
    }

    /// The URL without user and password, for the log.
    package var description: String { endpoint.description }

    /// Returns `user:password` without percent escapes. The colon is there even without a password.
    private static func credentials(_ userInfo: String) -> [UInt8] {
        let parts = userInfo.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let password = parts.count > 1 ? parts[1] : ""
        return URLSyntax.unescaped(parts[0]) + [UInt8(ascii: ":")] + URLSyntax.unescaped(password)
    }
}

extension [UInt8] {
    /// Encodes in the standard alphabet with padding.
    fileprivate var base64Encoded: String {
        let alphabet = Array(
            "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
        var text: [UInt8] = []
        for start in stride(from: 0, to: count, by: 3) {
            let group = self[start..<Swift.min(start + 3, count)]
            let bits = group.reduce(0) { $0 << 8 | Int($1) } << (8 * (3 - group.count))
            for digit in 0..<4 {
                let value = bits >> (18 - 6 * digit) & 63
                text.append(digit <= group.count ? alphabet[value] : UInt8(ascii: "="))
            }
        }
        return String(decoding: text, as: UTF8.self)
    }
}
