internal import ClientPort
internal import GRPCServer
internal import MemberEngine
internal import RaftModel
internal import V3Model

/// Ends the streams with `hasleader` after three election timeouts without a leader. Otherwise a
/// member that is cut off would keep its clients' caches stale.
final class LeaderRequirement: V3Service {
    private unowned let v3: V3Loop
    /// Some may have ended.
    private var calls: [any Call] = []
    private var purgeAtCount = 0
    private var purgedAt: Int64 = 0
    private var leaderlessSince: Int64?

    init(_ v3: V3Loop) { self.v3 = v3 }

    var methods: [String: Method] { [:] }

    func add(_ call: any Call) {
        if calls.count >= purgeAtCount { purge() }
        calls.append(call)
    }

    private func purge() {
        calls.removeAll { !$0.isOpen }
        purgeAtCount = 2 * calls.count + 16
    }

    func tick(now: Int64) {
        // An ended call keeps its share of the request memory.
        if now - purgedAt >= 1_000_000_000 {
            purgedAt = now
            purge()
        }
        leaderlessSince = v3.engine.leader == .none ? leaderlessSince ?? now : nil
        guard let leaderlessSince else { return }
        let timing = v3.member.configuration
        let patience = timing.electionTimeout * 3
        guard .nanoseconds(now - leaderlessSince) >= patience else { return }
        for call in exchange(&calls, with: []) { call.finish(V3Error.noLeader) }
    }
}
