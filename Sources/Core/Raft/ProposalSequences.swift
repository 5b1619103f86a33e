import RaftModel

/// The newest ordered proposal that a leader has accepted from each run of each member in its term.
struct ProposalSequences: Sendable {
    private struct Sender: Sendable {
        let member: MemberID
        let run: UInt64
        var sequence: UInt64
    }

    /// Beyond this count, the oldest run is forgotten. Its process has long ended.
    private static let sendersMax = 256

    private var senders: [Sender] = []

    /// Returns false if the proposal is repeated, or a later one of the same run came first.
    mutating func admit(_ sequence: UInt64, of member: MemberID, run: UInt64) -> Bool {
        guard let i = senders.lastIndex(where: { $0.member == member && $0.run == run }) else {
            if senders.count == Self.sendersMax { senders.removeFirst() }
            senders.append(Sender(member: member, run: run, sequence: sequence))
            return true
        }
        guard sequence > senders[i].sequence else { return false }
        senders[i].sequence = sequence
        return true
    }
}
