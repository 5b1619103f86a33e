import Passwords
import Platform
package import StateMachine
import Synchronization
package import V3Model
package import V3Store

/// Finds the user of a token, on one event loop.
///
/// It remembers each result for a moment, and only for one revision of the users. So most calls
/// cost one look-up, and neither a lock nor a hash.
package struct TokenVerifier {
    private struct Known: Sendable {
        let caller: Caller
        let usersRevision: UInt64
        /// Monotonic nanoseconds.
        let until: Int64
    }

    private static let second: Int64 = 1_000_000_000
    /// A web token is verified again after this, in case the wall clock has jumped.
    private static let webSecondsMax: Int64 = 60

    private let authenticator: Authenticator
    private var known = BoundedMap<String, Known>(entriesMax: 16384)

    package init(_ authenticator: Authenticator) { self.authenticator = authenticator }

    /// Returns nil if the token is wrong, void or expired.
    ///
    /// - Parameter now: monotonic nanoseconds.
    package mutating func caller(
        of token: String, in users: UserTable, now: Int64, unixSeconds: @autoclosure () -> Int64
    ) -> Caller? {
        // No valid token has other bytes, and they can be slow to hash: see `cut(toBytes:)`.
        guard token.utf8.allSatisfy({ $0 < 0x80 }) else { return nil }
        if let result = known[token], result.usersRevision == users.revision, now < result.until {
            return result.caller
        }
        let result: (caller: Caller, until: Int64)? =
            switch authenticator.tokens {
            case .off: nil
            case .simple: verify(simple: token, users, now)
            case .web(let key): verify(WebToken(token, key: key), now, unixSeconds())
            }
        guard let result else { return nil }
        known[token] = Known(
            caller: result.caller, usersRevision: users.revision, until: result.until)
        return result.caller
    }

    /// Throws unless auth is off, or the token is one of root.
    package mutating func authorizeRoot(_ token: String?, in state: MemberState) throws(V3Error) {
        let caller = token.flatMap {
            self.caller(
                of: $0, in: state.v3.users, now: MachineClock.monotonicNanoseconds,
                unixSeconds: WallClock.unixNanoseconds / 1_000_000_000)
        }
        let users = state.v3.users
        if let caller, users.isEnabled, users.hasNewPassword(since: caller) {
            throw .authRevisionOld
        }
        try users.authorizeRoot(caller ?? Caller())
    }

    private func verify(simple text: String, _ users: UserTable, _ now: Int64) -> (Caller, Int64)? {
        let until = now + min(authenticator.lifetimeSeconds * Self.second / 8, Self.second)
        guard let token = SimpleToken(text) else { return nil }
        let logins = authenticator.ages.withLock { ages in
            [token.index, token.index &+ 1].compactMap { ages.login(at: $0, in: users, now: now) }
        }
        guard let login = logins.first(where: token.belongs) else { return nil }
        authenticator.ages.withLock { $0.renew(login, at: until) }
        return (Caller(username: login.username, authRevision: users.revision), until)
    }

    private func verify(_ token: WebToken?, _ now: Int64, _ seconds: Int64) -> (Caller, Int64)? {
        guard let token, token.validity.contains(seconds) else { return nil }
        // The current second has begun.
        let left = min(token.validity.upperBound - 1, seconds + Self.webSecondsMax) - seconds
        return (token.caller, now + left * Self.second)
    }
}
