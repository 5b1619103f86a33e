internal import Glibc

/// The parsed Content-Type of a request.
///
/// The rules and texts are those of Go's `mime.ParseMediaType`, whose errors clients see.
/// Source: `docs/reference/client-api.md` §2.
package struct MediaType: Equatable {
    /// The body is `application/x-www-form-urlencoded`.
    package var isForm: Bool
    /// The body is `application/json`, with any parameters: HTTP libraries add a charset.
    package var isJSON = false
    /// The error's text, if the header cannot be read.
    package var problem: String?

    /// The media type of a request without the header.
    package static let absent = MediaType(isForm: false)
    private static let form = "application/x-www-form-urlencoded"
    private static let formBytes = Array(form.utf8)
    private static let json = "application/json"

    package init(isForm: Bool, isJSON: Bool = false, problem: String? = nil) {
        (self.isForm, self.isJSON, self.problem) = (isForm, isJSON, problem)
    }

    init(_ text: UnsafeRawBufferPointer) {
        // The text that nearly all clients send.
        if text.count == Self.formBytes.count, let start = text.baseAddress,
            memcmp(start, Self.formBytes, text.count) == 0
        {
            self = MediaType(isForm: true)
        } else {
            // The other bytes and the question mark are alike in being no part of a token.
            self.init(String(ascii: text))
        }
    }

    package init(_ text: String) {
        if text == Self.form {
            self = MediaType(isForm: true)
            return
        }
        if text == Self.json {
            self = MediaType(isForm: false, isJSON: true)
            return
        }
        if text.isEmpty {
            self = .absent
            return
        }
        var reader = MediaTypeReader(rest: Substring(text))
        let (type, problem) = reader.type()
        if let problem {
            self = MediaType(isForm: false, problem: problem)
            return
        }
        self = MediaType(
            // Without parameters the spelling counts, as in etcd 3.4.
            isForm: type == Self.form, isJSON: type == Self.json && text.contains(";"),
            problem: reader.parametersProblem())
    }
}

private struct MediaTypeReader {
    package var rest: Substring

    /// The type in lower case; `rest` is then at the first parameter's semicolon, or empty.
    package mutating func type() -> (String, problem: String?) {
        let end = rest.firstIndex(of: ";") ?? rest.endIndex
        let parameters = rest[end...]
        rest = Self.trimmed(rest[..<end])
        var type = token()
        guard !type.isEmpty else { return ("", "mime: no media type") }
        if !rest.isEmpty {
            guard rest.popFirst() == "/" else {
                return ("", "mime: expected slash after first token")
            }
            let subtype = token()
            guard !subtype.isEmpty else { return ("", "mime: expected token after slash") }
            guard rest.isEmpty else {
                return ("", "mime: unexpected content after media subtype")
            }
            type += "/" + subtype
        }
        rest = parameters
        return (type.lowercased(), nil)
    }

    /// Reads `; name=value` until the end; nil if all are well-formed.
    package mutating func parametersProblem() -> String? {
        var seen: Set<String> = []
        while true {
            rest = Self.trimmed(rest)
            if rest.isEmpty || rest == ";" { return nil }
            guard let name = parameter() else { return "mime: invalid media parameter" }
            guard seen.insert(name).inserted else { return "mime: duplicate parameter name" }
        }
    }

    private mutating func parameter() -> String? {
        guard rest.popFirst() == ";" else { return nil }
        rest = Self.trimmed(rest)
        let name = token()
        rest = Self.trimmed(rest)
        guard !name.isEmpty, rest.popFirst() == "=" else { return nil }
        rest = Self.trimmed(rest)
        let isQuoted = rest.first == "\""
        guard isQuoted ? skipQuoted() : !token().isEmpty else { return nil }
        return name.lowercased()
    }

    private mutating func skipQuoted() -> Bool {
        rest.removeFirst()
        while let character = rest.popFirst() {
            switch character {
            case "\"": return true
            case "\\": rest = rest.dropFirst()
            case "\r", "\n": return false
            default: continue
            }
        }
        return false
    }

    private mutating func token() -> String {
        let end = rest.utf8.firstIndex { !Self.isTokenByte($0) } ?? rest.endIndex
        defer { rest = rest[end...] }
        return String(rest[..<end])
    }

    private static func isTokenByte(_ byte: UInt8) -> Bool {
        byte > 0x20 && byte < 0x7F && !"()<>@,;:\\\"/[]?=".utf8.contains(byte)
    }

    private static func trimmed(_ text: Substring) -> Substring {
        Substring(text.utf8.trimmingBlanks())
    }
}
