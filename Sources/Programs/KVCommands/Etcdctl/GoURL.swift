internal import KVClient
internal import TextFormats

/// The subset of Go's `net/url` that is needed to parse and print endpoints.
struct GoURL: Equatable, Sendable {
    struct Invalid: Error, Equatable, CustomStringConvertible {
        let description: String

        init(_ url: String, _ reason: String) {
            description = "parse \(GoText.quoted(url)): \(reason)"
        }
    }

    var scheme = ""
    /// The text after `scheme:`, unless it begins with a slash. For example, `localhost:2379` has
    /// the scheme `localhost`.
    var opaque = ""
    /// Includes the port.
    var host = ""
    /// Not percent-encoded.
    var path: [UInt8] = []
    var query = ""

    init(parsing text: String) throws(Invalid) {
        if text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7f }) {
            throw Invalid(text, "net/url: invalid control character in URL")
        }
        var rest = text.prefix { $0 != "#" }
        if let colon = Self.schemeEnd(rest) {
            guard colon > rest.startIndex else { throw Invalid(text, "missing protocol scheme") }
            scheme = rest[..<colon].lowercased()
            rest = rest[rest.index(after: colon)...]
        }
        if let mark = rest.firstIndex(of: "?") {
            query = String(rest[rest.index(after: mark)...])
            rest = rest[..<mark]
        }
        if !rest.hasPrefix("/") {
            if !scheme.isEmpty {
                opaque = String(rest)
                return
            }
            guard !rest.prefix(while: { $0 != "/" }).contains(":") else {
                throw Invalid(text, "first path segment in URL cannot contain colon")
            }
        } else if rest.hasPrefix("//") {
            rest = rest.dropFirst(2)
            host = String(rest.prefix { $0 != "/" })
            rest = rest.dropFirst(host.count)
            try checkHost(text)
        }
        path = try Self.decoded(rest, of: text)
    }

    /// Returns the index of the colon after the scheme; nil if the URL has no scheme.
    private static func schemeEnd(_ text: Substring) -> String.Index? {
        for index in text.indices {
            switch text[index] {
            case ":": return index
            case let letter where letter.isASCII && letter.isLetter: continue
            case "0"..."9", "+", "-", ".":
                if index == text.startIndex { return nil }
            default: return nil
            }
        }
        return nil
    }

    /// `host` without a user and a password, which Go does not send to an endpoint.
    var address: Substring {
        host.lastIndex(of: "@").map { host[host.index(after: $0)...] } ?? host[...]
    }

    private func checkHost(_ text: String) throws(Invalid) {
        var afterName = address
        if address.hasPrefix("[") {
            guard let end = address.lastIndex(of: "]") else {
                throw Invalid(text, "missing ']' in host")
            }
            afterName = address[address.index(after: end)...]
        }
        if let colon = afterName.lastIndex(of: ":") {
            let port = afterName[colon...]
            guard port.dropFirst().allSatisfy({ $0.isASCII && $0.isNumber }) else {
                throw Invalid(text, "invalid port \(GoText.quoted(String(port))) after host")
            }
        }
        let refused: Set<Character> = [" ", "\\", "^", "`", "{", "|", "}"]
        for (index, character) in zip(address.indices, address) {
            if character == "%" {
                // Only bytes that are not ASCII may be encoded in a name.
                let code = String(address[index...].prefix(3))
                guard code == "%25" || Self.byte(code.utf8.dropFirst()).map({ $0 > 0x7f }) == true
                else { throw Invalid(text, "invalid URL escape \(GoText.quoted(code))") }
            } else if refused.contains(character) {
                throw Invalid(
                    text, "invalid character \(GoText.quoted(String(character))) in host name")
            }
        }
    }

    private static func byte(_ digits: some Sequence<UInt8>) -> UInt8? {
        let digits = Array(digits)
        guard digits.count == 2, digits.allSatisfy({ $0 != UInt8(ascii: "+") }) else { return nil }
        return UInt8(String(decoding: digits, as: UTF8.self), radix: 16)
    }

    /// - Parameter url: the whole URL, for the error message.
    private static func decoded(_ path: Substring, of url: String) throws(Invalid) -> [UInt8] {
        var bytes: [UInt8] = []
        var rest = Array(path.utf8)[...]
        while let first = rest.first {
            if first == UInt8(ascii: "%") {
                guard let byte = byte(rest.dropFirst().prefix(2)) else {
                    let code = String(decoding: rest.prefix(3), as: UTF8.self)
                    throw Invalid(url, "invalid URL escape \(GoText.quoted(code))")
                }
                bytes.append(byte)
                rest = rest.dropFirst(3)
            } else {
                bytes.append(first)
                rest = rest.dropFirst()
            }
        }
        return bytes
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
