import Passwords
import TextFormats
import V3API
import V3Model

extension FuzzTarget {
    /// The input is taken as a token of each kind, and as the claims of a signed one.
    static let tokens = FuzzTarget(
        "tokens", "simple tokens and JSON Web Tokens of v3 clients",
        tokens: [
            ".", "=", "\"username\":", "\"revision\":", "\"exp\":", "\"nbf\":", "1e999", "-1",
            "18446744073709551615", "null", ",",
        ]
    ) { input in
        let text = String(decoding: input, as: UTF8.self)
        let key = try WebTokenKey(algorithm: "HS256", privateKey: [1], publicKey: nil)
        try require(WebToken(text, key: key) == nil, "a token without the key's signature passed")
        if let bytes = Base64Text.url.decode(input) {
            let again = Base64Text.url.decode(Base64Text.url.encode(bytes).utf8)
            try require(again == bytes, "base64 changed \(bytes)")
        }
        if let token = WebToken(claims: try? JSONValue(parsing: Array(input))) {
            let again = token.text(signedBy: key).flatMap { WebToken($0, key: key) }
            try require(again == nil || again?.caller == token.caller, "\(token) changed")
            return true
        }
        return SimpleToken(text) != nil
    }
}
