import ClientPort
import MemberEngine
import RaftModel
import StateMachine
import V3Store

/// Tells the `Authenticator` how far the log is applied, and whether the member is up to date.
final class TokenClock {
    private enum State { case current, behind, asking }

    private unowned let v3: V3Loop
    private var state = State.current
    /// The last tick with a leader, in monotonic nanoseconds. A paused process has no ticks.
    private var ledAt: Int64

    init(_ v3: V3Loop) { (self.v3, ledAt) = (v3, v3.loop.clock.monotonic) }

    private var authenticator: Authenticator { v3.member.settings.authenticator }
    private var appliedIndex: UInt64 { v3.engine.appliedAt.raftIndex }

    func tick(now: Int64) {
        if v3.outline.users.isEnabled { authenticator.sample(appliedIndex: appliedIndex, now: now) }
        if (now - ledAt) / 1_000_000_000 >= authenticator.lifetimeSeconds, state == .current {
            state = .behind
            authenticator.fellBehind()
        }
        guard v3.engine.leader != .none else { return }
        ledAt = now
        if state == .behind { catchUp() }
    }

    private func catchUp() {
        state = .asking
        let ticket = v3.ticket { [self] outcome in
            state = .behind
            guard case .readable = outcome else { return }
            state = .current
            authenticator.caughtUp(appliedIndex: appliedIndex)
        }
        v3.engine.readLinearizably(ticket: ticket)
    }
}
