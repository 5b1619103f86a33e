import TextFormats

/// The components of a URL, split as in Go's parser, which etcd uses.
///
///     scheme ":" "//" [ userinfo "@" ] host [ ":" port ] [ path ] [ "?" query ] [ "#" fragment ]
///
/// The path is not decoded or validated, because a member's URL must not have one.
package struct URLSyntax {
    package private(set) var scheme = ""
    /// The text after `scheme:`, unless it begins with a slash. For example, `localhost:2379` has
    /// the scheme `localhost` and no host.
    package private(set) var opaque = ""
    package private(set) var userInfo: String?
    /// Host and port as written: `127.0.0.1:2379`, `[::1]:2379`, `:2379`.
    package private(set) var authority = ""
    package private(set) var path = ""
    package private(set) var query = ""
    /// The query and the fragment, with their `?` and `#`.
    private var suffix = ""
    private let url: String

    /// The form that Go prints: the scheme in lower case, the rest as written.
    var description: String {
        let user = userInfo.map { $0 + "@" } ?? ""
        return "\(scheme)://\(user)\(authority)\(path)\(suffix)"
    }

    /// - Parameter allowsEscapedNames: whether a host name may contain `%25` and escaped bytes
    ///   outside ASCII, as in Go. Otherwise the only escape is the `%25` before an IPv6 zone.
    package init(parsing url: String, allowsEscapedNames: Bool = false) throws(EndpointURLError) {
        self.url = url
        guard !url.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) else {
            throw EndpointURLError(
                code: .malformed(reason: "net/url: invalid control character in URL"), url: url)
        }
        var rest = Substring(url)
        if let mark = rest.firstIndex(of: "#") {
            suffix = String(rest[mark...])
            rest = rest[..<mark]
        }
        rest = try readScheme(rest)
        if let mark = rest.firstIndex(of: "?") {
            query = String(rest[mark...].dropFirst())
            suffix = rest[mark...] + suffix
            rest = rest[..<mark]
        }
        guard rest.hasPrefix("/") else {
            guard scheme.isEmpty else {
                opaque = String(rest)
                return
            }
            let segment = rest.prefix { $0 != "/" }
            guard !segment.contains(":") else {
                throw malformed("first path segment in URL cannot contain colon")
            }
            path = String(rest)
            return
        }
        guard rest.hasPrefix("//") else {
            path = String(rest)
            return
        }
        let afterSlashes = rest.dropFirst(2)
        let end = afterSlashes.firstIndex(of: "/") ?? afterSlashes.endIndex
        path = String(afterSlashes[end...])
        try readAuthority(afterSlashes[..<end])
        try checkHost(allowsEscapedNames: allowsEscapedNames)
    }

    /// The parts of `authority` by the rules of Go's `SplitHostPort`, or nil if it is not
    /// `host:port`.
    var hostAndPort: (host: String, port: String)? {
        guard let colon = authority.lastIndex(of: ":") else { return nil }
        let port = String(authority[authority.index(after: colon)...])
        var host = authority[..<colon]
        if host.hasPrefix("[") {
            guard host.hasSuffix("]"), host.count > 1 else { return nil }
            host = host.dropFirst().dropLast()
            guard !host.contains("["), !host.contains("]") else { return nil }
        } else if host.contains(where: { $0 == ":" || $0 == "[" || $0 == "]" }) {
            return nil
        }
        guard !port.contains("["), !port.contains("]") else { return nil }
        return (String(host), port)
    }

    private func malformed(_ reason: String) -> EndpointURLError {
        EndpointURLError(code: .malformed(reason: reason), url: url)
    }

    /// Removes a leading `scheme:`, if there is one, and returns the rest.
    private mutating func readScheme(_ text: Substring) throws(EndpointURLError) -> Substring {
        for index in text.utf8.indices {
            switch text.utf8[index] {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"):
                continue
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "+"), UInt8(ascii: "-"),
                UInt8(ascii: "."):
                if index == text.startIndex { return text }
            case UInt8(ascii: ":"):
                guard index != text.startIndex else { throw malformed("missing protocol scheme") }
                scheme = text[..<index].lowercased()
                return text[text.index(after: index)...]
            default:
                return text
            }
        }
        return text
    }

    private mutating func readAuthority(_ text: Substring) throws(EndpointURLError) {
        var host = text
        if let at = text.lastIndex(of: "@") {
            userInfo = String(text[..<at])
            host = text[text.index(after: at)...]
        }
        let portStart: Substring.Index?
        if host.hasPrefix("[") {
            guard let bracket = host.lastIndex(of: "]") else {
                throw malformed("missing ']' in host")
            }
            portStart = host.index(after: bracket)
        } else {
            portStart = host.lastIndex(of: ":")
        }
        if let portStart {
            let port = host[portStart...]
            let isPort =
                port.isEmpty
                || port.hasPrefix(":") && port.utf8.dropFirst().allSatisfy(\.isASCIIDigit)
            guard isPort else {
                throw malformed("invalid port \(String(port).quotedAsGo) after host")
            }
        }
        authority = String(host)
    }

    private func checkHost(allowsEscapedNames: Bool) throws(EndpointURLError) {
        // Go leaves these unescaped in a host, besides letters, digits and bytes outside ASCII.
        let allowed = "-_.~!$&'()*+,;=:[]<>\"".utf8
        let host = authority.utf8
        for (index, byte) in zip(host.indices, host) where byte < 0x80 && !byte.isASCIIAlphanumeric
        {
            if byte == UInt8(ascii: "%") {
                let escaped = Self.escapedByte(host[index...]) ?? 0
                let isZone = escaped == byte && authority.hasPrefix("[")
                guard isZone || allowsEscapedNames && (escaped == byte || escaped >= 0x80) else {
                    throw malformed(Self.invalidEscape(host[index...]))
                }
            } else if !allowed.contains(byte) {
                let character = String(decoding: [byte], as: UTF8.self)
                throw malformed("invalid character \(character.quotedAsGo) in host name")
            }
        }
    }

    /// Returns the path without percent escapes. Throws if one is invalid.
    package func decodedPath() throws(EndpointURLError) -> [UInt8] {
        let bytes = path.utf8
        for index in bytes.indices where bytes[index] == UInt8(ascii: "%") {
            guard Self.escapedByte(bytes[index...]) != nil else {
                throw malformed(Self.invalidEscape(bytes[index...]))
            }
        }
        return Self.unescaped(path[...])
    }

    /// Decodes `%XX`. Any other `%` is kept.
    static func unescaped(_ text: Substring) -> [UInt8] {
        var result: [UInt8] = []
        var rest = text.utf8
        while let byte = rest.first {
            let escaped = escapedByte(rest)
            result.append(escaped ?? byte)
            rest = rest.dropFirst(escaped == nil ? 1 : 3)
        }
        return result
    }

    /// Returns the byte of a leading `%XX`, or nil if `text` does not start with one.
    private static func escapedByte(_ text: Substring.UTF8View) -> UInt8? {
        guard text.first == UInt8(ascii: "%"), let high = text.dropFirst().first?.hexDigitValue,
            let low = text.dropFirst(2).first?.hexDigitValue
        else { return nil }
        return high << 4 | low
    }

    private static func invalidEscape(_ text: Substring.UTF8View) -> String {
        "invalid URL escape \(String(decoding: text.prefix(3), as: UTF8.self).quotedAsGo)"
    }
}
