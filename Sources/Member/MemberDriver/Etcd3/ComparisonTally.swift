import MemberEngine
import RaftModel
import StateMachine

/// Decides from the last comparison with each member whether this one has to be repaired.
///
/// The etcds are the reference, because all kvds can make the same mistake. But a single etcd may
/// have lost data, so its keys replace those of a majority only if it has run since it was equal.
struct ComparisonTally {
    struct Peer {
        let id: MemberID
        let isEtcd: Bool
        let isVoter: Bool
        var finding = SampleFinding.unknown
        /// Whether its last hash was this member's; nil if none could be compared.
        var hasSameKeys: Bool?
        /// Whether it has agreed since this member's start, and no etcd has contradicted it since.
        var isTrusted = false
        /// Whether it has stayed connected since it was equal.
        var isSteady = false

        var hasOtherKeys: Bool {
            if case .otherRevision = finding { true } else { hasSameKeys == false }
        }
        var differs: Bool { hasOtherKeys || finding.difference != nil }
        var agrees: Bool { hasSameKeys == true && !differs }
    }

    let peers: [Peer]
    let isVoter: Bool

    var opponents: [Peer] { peers.filter { $0.isEtcd && $0.differs } }
    var witnessCount: Int { peers.count { $0.isEtcd && $0.agrees } }

    /// Whether this member and the chosen ones are a majority of the voters.
    private func isMajority(with isChosen: (Peer) -> Bool) -> Bool {
        let (own, voters) = (isVoter ? 1 : 0, peers.filter(\.isVoter))
        return 2 * (own + voters.count(where: isChosen)) > own + voters.count
    }

    /// - Parameter isOutvoted: whether a majority of the voters shares another hash.
    func verdict(isOutvoted: Bool) -> KeyCheck.Verdict {
        if isOutvoted, witnessCount == 0 { return .differs }
        if opponents.count > witnessCount {
            // A learner's state does not replace that of the voters.
            guard opponents.contains(where: \.isVoter) else { return .unclear }
            return opponents.count == 1 && isDoubted(opponents[0]) ? .unclear : .differs
        }
        let judges = peers.contains(where: \.isEtcd) ? peers.filter(\.isEtcd) : peers
        let isConfirmed = judges.isEmpty || judges.contains(where: \.agrees)
        guard peers.contains(where: \.differs) else { return isConfirmed ? .equal : .pending }
        return isConfirmed && isMajority(with: \.agrees) ? .equal : .unclear
    }

    /// A member that is down may well have this member's state.
    private func isDoubted(_ only: Peer) -> Bool {
        let silent = peers.filter { $0.isEtcd && $0.isVoter && $0.id != only.id }
        return silent.contains { !only.isTrusted || $0.finding == .equal }
            || (only.hasOtherKeys && !(only.isTrusted && only.isSteady)
                && isMajority { !$0.isEtcd && !$0.differs })
    }

    /// The etcds whose keys differ from those of a majority that includes another etcd.
    var corrupt: [MemberID] {
        guard peers.contains(where: { $0.isEtcd && $0.isVoter && $0.agrees }),
            isMajority(with: \.agrees)
        else { return [] }
        return opponents.filter { $0.hasSameKeys == false }.map(\.id)
    }
}
