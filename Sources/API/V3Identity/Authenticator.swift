package import Passwords
internal import Synchronization

/// The settings and the state that all event loops need to identify callers.
package final class Authenticator: Sendable {
    package enum Tokens: Sendable {
        /// Only certificates identify callers.
        case off
        case simple
        case web(WebTokenKey)
    }

    /// Different passwords that may wait for the worker: about 6 s at the usual cost.
    private static let passwordsWaitingMax = 128

    package let tokens: Tokens
    /// Of a simple token since its last use, and of a web token since its issue.
    package let lifetimeSeconds: Int64
    package let passwords: PasswordChecker
    let ages: Mutex<TokenAges>

    package init(
        tokens: Tokens = .simple, lifetimeSeconds: Int64 = 300,
        bcryptCost: Int = PasswordHash.usualCost
    ) {
        // In nanoseconds, a longer lifetime would overflow.
        let seconds = min(max(lifetimeSeconds, 1), 1 << 32)
        (self.tokens, self.lifetimeSeconds) = (tokens, seconds)
        passwords = PasswordChecker(waitingMax: Self.passwordsWaitingMax, cost: bcryptCost)
        ages = Mutex(TokenAges(lifetime: seconds * 1_000_000_000))
    }

    package var takesPasswords: Bool { if case .off = tokens { false } else { true } }

    /// To be called before the first client is served, and then regularly while auth is on.
    ///
    /// - Parameter now: monotonic nanoseconds.
    package func sample(appliedIndex: UInt64, now: Int64) {
        ages.withLock { $0.sample(appliedIndex: appliedIndex, now: now) }
    }
}
