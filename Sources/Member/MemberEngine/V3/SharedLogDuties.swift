import Cluster
import Raft
import RaftModel
import StateMachine
import V3Model

/// What a member may and must propose while it shares the log with etcd 3: see `SharedLog`.
struct SharedLogDuties {
    private let member: MemberID
    private let servesV2: Bool
    /// The highest release among the etcds that this run has heard.
    var highestRelease: EtcdRelease?
    /// Whether the owner has found that no member runs etcd.
    var isWithoutEtcd = false
    /// The last term in which this member has proposed the `EtcdAdoption`.
    private var adoptionTerm: UInt64 = 0

    init(_ configuration: EngineConfiguration) {
        (member, servesV2) = (configuration.member, configuration.v3.asksForV2)
    }

    /// Whether all members can apply an entry of the v2 API.
    func takesV2Entries(_ state: MemberState) -> Bool {
        guard state.logMode.admitsEtcds else { return true }
        return [state.clusterVersion, state.logMode.release?.version, highestRelease?.version]
            .allSatisfy { $0 ?? .served < EtcdRelease.firstWithoutV2 }
    }

    /// Returns why a client's command must stay out of the shared log, or nil.
    func refusal(of proposal: Proposal, _ state: MemberState) -> Refusal? {
        guard !proposal.isV3 else { return nil }
        let isAllowed = takesV2Entries(state) && (servesV2 || state.logMode.release == nil)
        return isAllowed && !proposal.switchesV3On ? nil : .v2BesideEtcd
    }

    /// A leader adopts by itself unless the cluster has run beside etcds.
    mutating func proposeAdoption(_ raft: inout Raft, _ state: MemberState, isAlone: Bool) {
        switch state.logMode {
        case .own, .shared: return
        case .awaitingPeers: guard isWithoutEtcd || isAlone else { return }
        case .imported: break
        }
        guard raft.isLeader, adoptionTerm != raft.term,
            (try? raft.propose([Entry(data: EtcdAdoption.entryData)])) != nil
        else { return }
        adoptionTerm = raft.term
    }

    /// Proposes the adoption for an operator. Returns why it is refused, or nil.
    func adopt(_ raft: inout Raft, _ state: MemberState) -> Refusal? {
        guard state.logMode.admitsEtcds else { return nil }
        let others = state.membership.listed.filter { $0.id != member }
        if let other = others.first(where: { !raft.isKvd($0.id) }) {
            return .memberIsNoKvd(other.id)
        }
        // The caller asks again until the entry is applied.
        try? raft.propose([Entry(data: EtcdAdoption.entryData)])
        return nil
    }

    /// Returns the step that etcd's leader would take: it raises the cluster's version to that of
    /// the lowest member, or carries a downgrade out.
    ///
    /// - Parameter others: nil for members that did not answer.
    static func announcement(
        for others: [MemberID: MemberVersions?], _ state: MemberState
    ) -> EtcdAnnouncement? {
        guard let release = state.logMode.release else { return nil }
        let (current, target) = (state.clusterVersion, state.downgradeTarget)
        // An etcd 3.5 exits at any version that is set during a downgrade.
        if let target, let current, current > target, current >= EtcdRelease.firstWithoutV2 {
            return .version(target)
        }
        let minors = others.values.compactMap { $0?.server.withoutPatch }
        guard minors.count == others.count else { return nil }
        if let target { return minors.allSatisfy { $0 == target } ? .downgrade(nil) : nil }
        let lowest = minors.reduce(release.version.withoutPatch, min)
        return lowest > current ?? .served ? .version(lowest) : nil
    }
}

extension V3Command {
    static func corruption(of member: MemberID) -> V3Command {
        .alarm(AlarmRequest(action: .activate, memberID: member.rawValue, alarm: .corrupt))
    }
}
