import StateMachine

/// Finds another revision of an etcd from its hashes alone. They name no index, so only a gap that
/// lasts while the log rests is a difference.
struct RevisionGap {
    private static let roundsMin = 3

    /// The etcd's last revision, if it was not this member's.
    private(set) var revision: Int64?
    private(set) var finding = SampleFinding.unknown
    private var index: UInt64?
    private var roundCount = 0

    /// - Parameter index: the last entry, if both have it and no other has come during the round.
    mutating func note(_ told: Int64, own: Int64, restingAt index: UInt64?) {
        // Under load an etcd is ahead as a rule.
        guard told < own || (told > own && index != nil) else { return self = RevisionGap() }
        roundCount = index != nil && index == self.index && told == revision ? roundCount + 1 : 1
        (self.index, revision) = (index, told)
        guard roundCount >= Self.roundsMin else { return }
        finding = .otherRevision("revision \(own), and etcd has \(told)")
    }
}
