package import Passwords
import Synchronization
package import V3Store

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
    private let lapses = Atomic(0)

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

    /// The member has applied all that the cluster had committed at its start, or when it fell
    /// behind. It honours the logins after this index.
    package func caughtUp(appliedIndex: UInt64) {
        ages.withLock { $0.caughtUp(appliedIndex: appliedIndex) }
    }

    /// The member has had no leader for a whole lifetime, or has installed a snapshot. It may now
    /// learn of logins that have expired.
    package func fellBehind() {
        ages.withLock { $0.fellBehind() }
        lapses.add(1, ordering: .relaxed)
    }

    /// The calls of `fellBehind` so far.
    var lapseCount: Int { lapses.load(ordering: .relaxed) }

    /// This member has given out the token of a login, so it knows its age.
    package func issued(_ login: Login, now: Int64) { ages.withLock { $0.renew(login, at: now) } }

    /// To be called regularly while auth is on.
    ///
    /// - Parameter now: monotonic nanoseconds.
    package func sample(appliedIndex: UInt64, now: Int64) {
        ages.withLock { $0.sample(appliedIndex: appliedIndex, now: now) }
    }
}
