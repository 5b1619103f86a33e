import Cluster
import RaftModel

/// Decides when a leader has to tell its claim again.
///
/// A connection can be older than an election. The leader may since have begun another history,
/// with a second dir of a third member or with earlier copies. Only its present claim shows that.
struct LeaderCheck {
    /// What a candidate's log says about its dir.
    enum Campaign {
        /// It has never followed a leader.
        case fresh
        /// It lacks entries that this member has applied, so it cannot win in this history.
        case behind
        /// It has seemed behind for longer than a copy would, so it only applies slowly.
        case slow
    }

    /// Callers can make ids up.
    private static let peersMax = 256

    /// The leader whose message has settled this member.
    var firstLeader = MemberID.none
    private var campaigns: [MemberID: (kind: Campaign, term: UInt64, askedAt: Int64)] = [:]
    /// These have been asked for their claims while they led.
    private var renewed: Set<MemberID> = []

    mutating func notice(_ kind: Campaign, of peer: MemberID, term: UInt64) {
        if campaigns.count >= Self.peersMax { campaigns.removeAll() }
        campaigns[peer] = (kind, term, .max)
    }

    /// A peer that connects without the start of this member's term does not lead that term here.
    /// Its vote request may have been lost.
    mutating func notice(_ theirs: TermMarks, of peer: MemberID, beside own: TermMarks) {
        let term = own.end.term
        guard theirs.areTooEarly(for: term, beside: own), campaigns[peer]?.term ?? 0 < term else {
            return
        }
        notice(.behind, of: peer, term: term)
    }

    mutating func renew(_ leader: MemberID, now: Int64) {
        if campaigns[leader]?.askedAt == .max { campaigns[leader]?.askedAt = now }
        if renewed.count >= Self.peersMax { renewed.removeAll() }
        renewed.insert(leader)
    }

    /// The true leader of a term that this member has applied can lag, as when its disk stalls.
    mutating func relent(upTo appliedTerm: UInt64, askedBefore time: Int64) {
        for (peer, seen) in campaigns where seen.kind == .behind {
            if seen.term <= appliedTerm, seen.askedAt < time { campaigns[peer]?.kind = .slow }
        }
    }

    func saw(_ kind: Campaign, of peer: MemberID, term: UInt64) -> Bool {
        campaigns[peer].map { $0.kind == kind && $0.term == term } ?? false
    }

    /// - Parameter hasSettledPeer: whether the leader's tags may show a peer to be of another dir.
    func isOutdated(
        _ theirs: HistoryClaim, of leader: MemberID, term: UInt64, for own: HistoryClaim,
        hasSettledPeer: Bool
    ) -> Bool {
        // A late request of the true leader looks the same, but its present claim agrees.
        if saw(.behind, of: leader, term: term),
            theirs.marks.areTooEarly(for: term, beside: own.marks)
        {
            return true
        }
        guard theirs.history.name == nil else { return false }
        switch own.stage {
        case .joining: return false
        case .fresh:
            return theirs.stage == .fresh
                && (hasSettledPeer || !saw(.fresh, of: leader, term: term))
        case .settled:
            guard leader != firstLeader, own.history != .inherited else { return false }
            return theirs.stage == .fresh || !renewed.contains(leader)
        }
    }
}
