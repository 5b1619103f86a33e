import Cluster
import RaftModel

/// Decides when the leader of an unnamed history has to tell its claim again.
///
/// A connection can be older than an election. The leader may since have begun another history,
/// with a second dir of a third member. Only its present claim shows that.
struct LeaderCheck {
    /// Callers can make ids up.
    private static let peersMax = 256

    /// The leader whose message has settled this member.
    var firstLeader = MemberID.none
    /// The terms in which peers have campaigned with logs that have never had a leader.
    private var freshCampaigns: [MemberID: UInt64] = [:]
    /// These have been asked for their claims while they led.
    private var renewed: Set<MemberID> = []

    mutating func noticeFreshCampaign(of peer: MemberID, term: UInt64) {
        if freshCampaigns.count >= Self.peersMax { freshCampaigns.removeAll() }
        freshCampaigns[peer] = term
    }

    mutating func renew(_ leader: MemberID) {
        if renewed.count >= Self.peersMax { renewed.removeAll() }
        renewed.insert(leader)
    }

    /// - Parameter hasSettledPeer: whether the leader's tags may show a peer to be of another dir.
    func isOutdated(
        _ theirs: HistoryClaim, of leader: MemberID, term: UInt64, for own: HistoryClaim,
        hasSettledPeer: Bool
    ) -> Bool {
        guard theirs.history.name == nil else { return false }
        switch own.stage {
        case .joining: return false
        case .fresh:
            return theirs.stage == .fresh && (hasSettledPeer || freshCampaigns[leader] != term)
        case .settled:
            guard leader != firstLeader, own.history != .inherited else { return false }
            return theirs.stage == .fresh || !renewed.contains(leader)
        }
    }
}
