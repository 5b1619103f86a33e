import Cluster
import Logging
import RaftModel
import StateMachine

/// A leader's duty: it sets the cluster version by the versions of the members.
struct VersionMonitor {
    private static let interval: Int64 = 4_000_000_000

    private let member: MemberID
    private let log: Logger
    /// Whether clients are told the version that this monitor sets.
    private let isVersionShown: Bool
    /// Monotonic nanoseconds; nil until this leader's first check.
    private var nextCheckAt: Int64?
    private var isProposed = false

    init(_ configuration: EngineConfiguration) {
        (member, log) = (configuration.member, configuration.serverLog)
        isVersionShown = configuration.mode.versionForm(usesV3: false) == .etcd2
    }

    /// Returns whether to ask the members for their versions now.
    mutating func beginCheck(isLeading: Bool, now: Int64) -> Bool {
        guard isLeading else {
            nextCheckAt = nil
            return false
        }
        guard nextCheckAt.map({ $0 <= now }) ?? true else { return false }
        // A proposal that was not applied since the last check is lost.
        (nextCheckAt, isProposed) = (now + Self.interval, false)
        return true
    }

    /// Returns the command that sets a new version, or nil.
    ///
    /// - Parameter others: nil for members that did not answer.
    mutating func decide(
        current: SemanticVersion?, others: [MemberID: MemberVersions?]
    ) -> ClusterCommand? {
        guard !isProposed, let version = version(after: current, others) else { return nil }
        isProposed = true
        return .setVersion(version)
    }

    /// The proposal was applied, or may be lost.
    mutating func proposalEnded() { isProposed = false }

    private func version(
        after current: SemanticVersion?, _ others: [MemberID: MemberVersions?]
    ) -> SemanticVersion? {
        if let current, current.withoutPatch > .served.withoutPatch {
            // The data was written by an etcd 3.x.
            return .served.withoutPatch
        }
        var all = others
        all[member] = MemberVersions(server: .served, cluster: current)
        let decision = ClusterVersion.decide(current: current, members: all)
        if let warning = ClusterVersion.outdatedLeaderWarning(local: .served, members: all) {
            log.warning("\(warning)")
        }
        if isVersionShown, decision.version != nil, let line = decision.logLine {
            log.info("\(line)")
        }
        return decision.version
    }
}
