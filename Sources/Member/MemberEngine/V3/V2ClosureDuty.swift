import StateMachine

/// Decides when a member proposes to record the `V2Closure`.
struct V2ClosureDuty {
    private static let retryNanoseconds: Int64 = 1_000_000_000

    private var nextAt = Int64.min

    /// Returns true again after a while, because the proposal can get lost.
    mutating func isDue(_ state: MemberState, _ settings: V3DutySettings, now: Int64) -> Bool {
        guard !settings.asksForV2, state.v2Closure != .recorded,
            state.v2Closure == .found || (settings.etcdHadAuth && state.isV2Used),
            state.logMode == .own, now >= nextAt
        else { return false }
        nextAt = now + Self.retryNanoseconds
        return true
    }
}
