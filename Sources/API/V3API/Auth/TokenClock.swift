import ClientPort
import MemberEngine
import RaftModel
import StateMachine
import V3Store

/// Tells the `Authenticator` how far the log is applied, and whether the member is up to date.
final class TokenClock {
    private unowned let v3: V3Loop
    /// The `Authenticator.lapseCount` after which the member has last caught up.
    private var mendedCount = 0
    private var isAsking = false
    /// The last tick with a leader, in monotonic nanoseconds. A paused process has no ticks.
    private var ledAt: Int64

    init(_ v3: V3Loop) { (self.v3, ledAt) = (v3, v3.loop.clock.monotonic) }

    private var authenticator: Authenticator { v3.member.settings.authenticator }
    private var isBehind: Bool { mendedCount != authenticator.lapseCount }
    private var appliedIndex: UInt64 { v3.engine.appliedAt.raftIndex }

    func tick(now: Int64) {
        if v3.outline.users.isEnabled { authenticator.sample(appliedIndex: appliedIndex, now: now) }
        if (now - ledAt) / 1_000_000_000 >= authenticator.lifetimeSeconds, !isBehind {
            authenticator.fellBehind()
        }
        guard v3.engine.leader != .none else { return }
        ledAt = now
        if isBehind, !isAsking { catchUp() }
    }

    private func catchUp() {
        isAsking = true
        let ticket = v3.ticket { [self, count = authenticator.lapseCount] outcome in
            isAsking = false
            guard case .readable = outcome, count == authenticator.lapseCount else { return }
            mendedCount = count
            authenticator.caughtUp(appliedIndex: appliedIndex)
        }
        v3.engine.readLinearizably(ticket: ticket)
    }
}
