import Cluster
import StateMachine

/// A member proposes its name and client URLs after each start, until they are applied.
struct Publication {
    private enum State {
        case due
        case proposed
        case applied
    }

    private var state = State.due

    /// Whether the cluster had no client URLs of this member before.
    private(set) var isFirst = false

    var isDue: Bool { state == .due }
    var isApplied: Bool { state == .applied }

    mutating func begin(_ configuration: EngineConfiguration, _ state: MemberState)
        -> ClusterCommand
    {
        assert(isDue, "one proposal at a time")
        self.state = .proposed
        let (member, attributes) = (configuration.member, configuration.attributes)
        isFirst = isFirst || state.membership.enrolled(member)?.clientURLs.isEmpty == true
        return state.logMode.admitsEtcds
            ? .announce(.attributes(member, attributes)) : .publish(member, attributes)
    }

    /// After a crash, a start would take an earlier snapshot for a restore's that lacks its log.
    func allowsSnapshot(of state: MemberState) -> Bool {
        isApplied || !state.usesV3 || state.logMode != .own || !state.hasOnlyUnstartedMembers
    }

    /// The proposal may be lost.
    mutating func giveUp() { if state == .proposed { state = .due } }

    mutating func applied() { state = .applied }
}
