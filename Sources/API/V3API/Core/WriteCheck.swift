import ClientPort
import MemberEngine
import StateMachine
import V3Model
import V3Store

/// Brings the state up to date for the writes that this member judges before the log does. Any
/// member can be behind without knowing it, as after a partition.
///
///     a write beyond the quota    would raise NOSPACE for all members from an old size
///     the grant of a lease        its user is not checked when it is applied
///     a write into a shared log   must be one that all members apply alike
final class WriteCheck {
    /// Grants share a linearizable read for so many nanoseconds.
    private static let grantSlack: Int64 = 100_000_000

    private unowned let v3: V3Loop
    private let quotaBytes: Int
    /// The state has all writes that were acknowledged before this monotonic time.
    private var currentAt = Int64.min

    init(_ v3: V3Loop) {
        (self.v3, quotaBytes) = (v3, v3.member.configuration.v3.quotaBytes ?? .max)
    }

    /// Whether `catchUp` has to precede the proposal of an entry of this size.
    func isNeeded(for entry: V3Entry, bytes: Int) -> Bool {
        if bytes > quotaBytes - v3.outline.quotaBytes { return true }
        if v3.outline.logMode.admitsEtcds, dispute(of: entry) != nil { return true }
        guard case .leaseGrant = entry.command else { return false }
        return currentAt < v3.loop.clock.monotonic - Self.grantSlack
    }

    private func dispute(of entry: V3Entry) -> V3Error? {
        // A view would make the engine copy its trees.
        if case .put = entry.command, !v3.outline.users.isEnabled { return nil }
        do throws(V3Error) { try v3.view.checkIsUndisputed(entry) } catch { return error }
        return nil
    }

    /// Calls `then` with nil if the entry may be proposed.
    func catchUp(for entry: V3Entry, then: @escaping (V3Error?) -> Void) {
        let askedAt = v3.loop.clock.monotonic
        let ticket = v3.ticket { [self] outcome in
            if case .refused(let refusal) = outcome { return then(V3Error(refusal)) }
            currentAt = max(currentAt, askedAt)
            if v3.outline.logMode.admitsEtcds, let error = dispute(of: entry) { return then(error) }
            guard case .leaseGrant = entry.command else { return then(nil) }
            do throws(V3Error) { try v3.outline.users.authorizeUser(entry.header.caller) } catch {
                return then(error)
            }
            then(nil)
        }
        v3.engine.readLinearizably(ticket: ticket)
    }
}
