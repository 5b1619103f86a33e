package import RaftModel

/// Proposals that enter the log in the order in which they were made, or not at all.
///
/// A plain proposal follows the leadership from member to member, so later ones can overtake it. An
/// ordered one is valid in one term only, and no member passes it on. Its message
/// has that term and a `proposalOrder`.
///
/// So its sender knows that it is lost for good once it has applied an entry of a later term, or a
/// later proposal of its own. It can then propose it again without the risk of a second copy.
extension Raft {
    /// Like `propose`, for commands. The leader must be this member, or support ordered proposals.
    ///
    /// - Parameter run: differs from that of this member's earlier starts.
    package mutating func proposeInOrder(_ entries: [Entry], run: UInt64) throws(ProposalError) {
        let first = outbox.count
        try propose(entries)
        for i in first..<outbox.count where outbox[i].kind == .propose {
            lastProposalSequence += 1
            (outbox[i].term, outbox[i].commit) = (term, commitIndex)
            outbox[i].proposalOrder = (run, lastProposalSequence)
        }
    }

    mutating func receiveOrderedProposals(_ message: Message) throws(ProposalError) {
        guard role == .leader, message.term == term, let order = message.proposalOrder,
            proposalSequences.admit(order.sequence, of: message.from, run: order.run)
        else { throw .noLeader(term: message.term) }
        guard isHoldingProposals || !bufferedInTerm.isEmpty else {
            return try lead(message.entries, isLocal: false)
        }
        guard bufferedInTerm.add(message.entries, bytesMax: configuration.bufferedBytesMax) else {
            throw .noLeader(term: term)
        }
    }

    /// Appends the ordered proposals that waited for a transfer that failed, or for the disk.
    mutating func releaseOrderedProposals() {
        guard !bufferedInTerm.isEmpty, !isHoldingProposals else { return }
        leadBuffered(bufferedInTerm.takeAll())
    }
}
