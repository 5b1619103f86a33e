internal import Passwords
package import TextFormats
package import V3Model

/// A JSON Web Token with etcd's claims. Each part is in base64url:
///
///     {"alg":"RS256","typ":"JWT"} . {"exp":1790000000,"revision":7,"username":"app"} . signature
package struct WebToken: Equatable, Sendable {
    private static let bytesMax = 16 << 10

    package var caller: Caller
    /// Unix seconds. Tokens of other issuers may have no end, and a later beginning.
    package var validity: Range<Int64>

    package init(_ caller: Caller, expiresAt end: Int64) {
        (self.caller, validity) = (caller, .min..<end)
    }

    /// Returns nil unless `key` has signed the token, by the key's own algorithm.
    package init?(_ text: String, key: WebTokenKey) {
        guard text.utf8.count <= Self.bytesMax else { return nil }
        let bytes = Array(text.utf8)
        let parts = bytes.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 3, let signature = Base64Text.url.decode(parts[2]),
            key.verify(Array(bytes[..<parts[1].endIndex]), signature: signature),
            Self.field("alg", of: Self.json(parts[0])) == .string(key.algorithm)
        else { return nil }
        self.init(claims: Self.json(parts[1]))
    }

    package init?(claims: JSONValue?) {
        let field = { Self.field($0, of: claims) }
        guard case .string(let name) = field("username"),
            let revision = field("revision").flatMap(Self.integer), revision >= 0,
            let start = field("nbf").map(Self.integer) ?? .min,
            let end = field("exp").map(Self.integer) ?? .max, start <= end
        else { return nil }
        (caller, validity) = (Caller(username: name, authRevision: UInt64(revision)), start..<end)
    }

    /// nil if the key cannot sign.
    package func text(signedBy key: WebTokenKey) -> String? {
        var (header, claims) = (JSONObject(), JSONObject())
        header.string("alg", key.algorithm)
        header.string("typ", "JWT")
        claims.number("exp", validity.upperBound)
        claims.number("revision", caller.authRevision)
        claims.string("username", caller.username)
        let signed = [header.bytes, claims.bytes].map(Base64Text.url.encode).joined(separator: ".")
        return key.sign(Array(signed.utf8)).map { signed + "." + Base64Text.url.encode($0) }
    }

    private static func json(_ part: ArraySlice<UInt8>) -> JSONValue? {
        Base64Text.url.decode(part).flatMap { try? JSONValue(parsing: $0) }
    }

    /// The letter case of a claim's name counts.
    private static func field(_ name: String, of object: JSONValue?) -> JSONValue? {
        guard case .object(let fields) = object else { return nil }
        return fields.last { $0.key == name }?.value
    }

    /// Takes any JSON number, as etcd does, and cuts it to the range.
    private static func integer(_ value: JSONValue) -> Int64? {
        guard case .number(let text) = value, let number = Double(text) else { return nil }
        return Int64(exactly: number.rounded(.down)) ?? (number < 0 ? .min : .max)
    }
}
