import Foundation
import Passwords
import Platform
import TestSupport
import Testing
import V3API
import V3Model
import V3Store

private let second: Int64 = 1_000_000_000

@Suite struct SimpleTokenTests {
    private let authenticator = Authenticator(lifetimeSeconds: 300)
    private var users = UserTable(
        isEnabled: true, revision: 5, users: [User(name: Array("app".utf8))], roles: [])

    private mutating func logIn(at index: UInt64) throws -> String {
        var token = SimpleToken()
        let proof = token.proof
        try users.apply(.authenticate(.init(name: "app", simpleToken: proof)), index: index)
        token.index = index
        return token.text
    }

    private func isValid(_ token: String, at seconds: Int64) -> Bool {
        var verifier = TokenVerifier(authenticator)
        return verifier.caller(of: token, in: users, now: seconds * second, unixSeconds: 0) != nil
    }

    @Test mutating func aTokenLivesOnAfterEachUse() throws {
        let beforeStart = try logIn(at: 7)
        authenticator.caughtUp(appliedIndex: 7)
        let (used, unused) = (try logIn(at: 8), try logIn(at: 9))
        authenticator.sample(appliedIndex: 9, now: second)
        #expect(!isValid(beforeStart, at: 1))
        #expect(isValid(used, at: 299) && isValid(used, at: 598))
        #expect(!isValid(unused, at: 598) && !isValid(used, at: 900))
        let new = try logIn(at: 10)
        #expect(isValid(new, at: 900))
    }

    /// The verifier would keep each spelling, of any size.
    @Test mutating func aTokenCannotBePadded() throws {
        authenticator.caughtUp(appliedIndex: 0)
        let token = try logIn(at: 8)
        let padded = token.replacing(".", with: "." + String(repeating: "0", count: 20))
        #expect(isValid(token, at: 1) && !isValid(padded, at: 1))
    }

    @Test mutating func neitherTheLogNorAnotherIndexMakesAToken() throws {
        authenticator.caughtUp(appliedIndex: 0)
        let (one, other) = (try logIn(at: 8), try logIn(at: 9))
        let proof = try #require(users.login(at: 8)).proof
        for text in ["\(proof).8", "\(proof.prefix(16)).8", "\(one.prefix(16)).9", "", ".8"] {
            #expect(!isValid(text, at: 0), "\(text)")
        }
        #expect(isValid(one, at: 0) && isValid(other, at: 0))
    }

    @Test mutating func aTokenInUseOutlivesManyLoginsButNotASnapshot() throws {
        authenticator.caughtUp(appliedIndex: 0)
        let (used, unused) = (try logIn(at: 1), try logIn(at: 2))
        #expect(isValid(used, at: 0))
        for index: UInt64 in 3..<70_000 {
            try users.apply(.authenticate(.init(name: "app")), index: index)
        }
        #expect(isValid(used, at: 1) && !isValid(unused, at: 1))
        // A snapshot does not tell whether the password has changed since the login.
        users = UserTable(isEnabled: true, revision: 6, users: users.users, roles: [])
        _ = try logIn(at: 80_000)
        #expect(!isValid(used, at: 2))
    }

    @Test mutating func aRememberedTokenEndsWithItsPassword() throws {
        authenticator.caughtUp(appliedIndex: 0)
        let token = try logIn(at: 8)
        var verifier = TokenVerifier(authenticator)
        let caller = verifier.caller(of: token, in: users, now: 0, unixSeconds: 0)
        #expect(caller == Caller(username: "app", authRevision: 5))
        try users.apply(.userChangePassword(.init(name: "app")), index: 9)
        #expect(verifier.caller(of: token, in: users, now: 0, unixSeconds: 0) == nil)
    }
}

@Suite struct WebTokenTests {
    private let token = WebToken(Caller(username: "a\"é", authRevision: 7), expiresAt: 1000)

    /// Returns a new private key and its public key, from `openssl`.
    private func pair(_ kind: String) throws -> ([UInt8], [UInt8]) {
        let script = """
            key=$(openssl genpkey -quiet -algorithm $0)
            printf '%s\\n|' "$key"
            echo "$key" | openssl pkey -pubout
            """
        let parts = try Invocation(["/bin/sh", "-ec", script, kind]).output().split(separator: "|")
        return (Array((parts[0] + "\n").utf8), Array((parts[1] + "\n").utf8))
    }

    private func hmacKey(_ secret: String, _ algorithm: String = "HS256") throws -> WebTokenKey {
        try WebTokenKey(algorithm: algorithm, privateKey: Array(secret.utf8), publicKey: nil)
    }

    @Test(arguments: [
        ("RS256", "RSA"), ("PS512", "RSA"), ("EdDSA", "ED25519"),
        ("ES256", "EC -pkeyopt group:P-256"), ("ES512", "EC -pkeyopt group:P-521"),
    ])
    func thePublicKeyVerifiesAndCannotSign(_ algorithm: String, _ kind: String) throws {
        let (secret, open) = try pair(kind)
        let signer = try WebTokenKey(algorithm: algorithm, privateKey: secret, publicKey: open)
        let verifier = try WebTokenKey(algorithm: algorithm, privateKey: nil, publicKey: open)
        let text = try #require(token.text(signedBy: signer))
        #expect(WebToken(text, key: signer) == token && WebToken(text, key: verifier) == token)
        #expect(token.text(signedBy: verifier) == nil)
        // The public key is no secret for HMAC.
        let confused = try token.text(signedBy: hmacKey(String(decoding: open, as: UTF8.self)))
        #expect(WebToken(try #require(confused), key: verifier) == nil)
    }

    @Test func unfitKeysAreRefused() throws {
        let (one, other) = (try pair("ED25519"), try pair("ED25519"))
        let cases: [(String, [UInt8]?, [UInt8]?, WebTokenKey.KeyError)] = [
            ("EdDSA", one.0, other.1, .mismatch), ("RS256", one.0, nil, .unfit(isPrivate: true)),
            ("EdDSA", nil, [1], .unfit(isPrivate: false)), ("HS256", nil, one.1, .missing),
            ("HS256", [], nil, .unfit(isPrivate: true)), ("none", one.0, nil, .unknownAlgorithm),
        ]
        for (algorithm, secret, open, error) in cases {
            #expect(throws: error) {
                try WebTokenKey(algorithm: algorithm, privateKey: secret, publicKey: open)
            }
        }
    }

    @Test func aTokenEndsAtItsTimeEvenIfRemembered() throws {
        let key = try hmacKey("secret")
        let text = try #require(token.text(signedBy: key))
        var verifier = TokenVerifier(Authenticator(tokens: .web(key)))
        let callers = [990, 995, 1000].map {
            verifier.caller(of: text, in: UserTable(), now: $0 * second, unixSeconds: $0)
        }
        #expect(callers == [token.caller, token.caller, nil])
    }

    @Test func aChangedTokenIsRefused() throws {
        let key = try hmacKey("secret", "HS384")
        let bytes = Array(try #require(token.text(signedBy: key)).utf8)
        var random = SplitMix64(seed: 1)
        for place in bytes.indices {
            var changed = bytes
            changed[place] ^= .random(in: 1...255, using: &random)
            for text in [changed, Array(bytes[..<place])] {
                #expect(WebToken(String(decoding: text, as: UTF8.self), key: key) == nil)
            }
        }
    }

    @Test func base64IsFoundations() {
        var random = SplitMix64(seed: 2)
        for count in 0..<50 {
            let bytes = (0..<count).map { _ in UInt8.random(in: 0...255, using: &random) }
            #expect(Base64Text.standard.encode(bytes) == Data(bytes).base64EncodedString())
            for form in [Base64Text.standard, .url] {
                #expect(form.decode(form.encode(bytes).utf8) == bytes)
            }
        }
    }
}
