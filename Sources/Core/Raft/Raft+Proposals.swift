public import RaftModel

extension Raft {
    /// Adds commands and conf changes to the log, or forwards them to the leader.
    ///
    /// Only `kind` and `data` of the entries are used. Either all are accepted or none. An accepted
    /// proposal can still be lost with a message or a leader, so it is confirmed only when it is
    /// applied.
    ///
    /// While a conf change is pending, a second one is refused and an empty entry takes its place.
    /// So is the removal of the only voter while there are learners. On a leader a refused change
    /// comes back in `Ready.refusedConfChanges`.
    public mutating func propose(_ entries: [Entry]) throws(ProposalError) {
        guard !entries.isEmpty else { return }
        if role == .leader { return try lead(entries, isLocal: true) }
        guard leader != .none else { throw .noLeader(term: term) }
        forward(entries, keepsConditions: false)
    }

    public mutating func propose(_ data: [UInt8]) throws(ProposalError) {
        try propose([Entry(data: data)])
    }

    public mutating func propose(_ change: ConfChange) throws(ProposalError) {
        try propose([Entry(kind: .confChange, data: change.encoded())])
    }

    /// Proposes a conf change that is safe only with the voters that this member knows. A leader
    /// that has applied another change of voters refuses it.
    ///
    /// The forwarded entry has `votersDigest` as its index, which etcd and earlier kvds overwrite.
    package mutating func proposeForKnownVoters(_ change: Entry) throws(ProposalError) {
        guard role != .leader, leader != .none else { return try propose([change]) }
        forward([Entry(kind: change.kind, index: votersDigest, data: change.data)])
    }

    /// Identifies the set of voters, and is never 0. The constants are those of FNV-1a.
    private var votersDigest: UInt64 {
        let digest = confState.members.reduce(0xcbf2_9ce4_8422_2325) {
            ($0 ^ $1.rawValue) &* 0x100_0000_01b3
        }
        return max(digest, 1)
    }

    /// Whether appending is suspended by a leadership transfer or a stalled disk.
    private var isSuspended: Bool { transferTarget != .none || isDiskStalled }

    /// Whether this leader buffers forwarded proposals.
    var isHoldingProposals: Bool { isSuspended || isLeaderBacklogged }

    mutating func lead(_ entries: [Entry], isLocal: Bool) throws(ProposalError) {
        guard transferTarget == .none else { throw .transferring(to: transferTarget) }
        guard !isDiskStalled else { throw .tooMuchUncommitted(bytes: uncommittedBytes, limit: 0) }
        var bytes = 0
        for entry in entries { bytes += entry.costBytes }
        // A single proposal above the limit must not be refused forever.
        guard
            uncommittedBytes == 0
                || uncommittedBytes + bytes <= configuration.uncommittedBytesMax
        else {
            throw .tooMuchUncommitted(
                bytes: uncommittedBytes, limit: configuration.uncommittedBytesMax)
        }
        append(replacingRefusedConfChanges(entries, isLocal: isLocal))
    }

    private mutating func replacingRefusedConfChanges(
        _ entries: [Entry], isLocal: Bool
    ) -> [Entry] {
        guard entries.contains(where: { $0.kind == .confChange }) else { return entries }
        var entries = entries
        for i in entries.indices where entries[i].kind == .confChange {
            if appliedIndex < pendingConfIndex {
                events.append(.confChangeRefused(pendingIndex: pendingConfIndex))
            } else if !isLocal, ![0, votersDigest].contains(entries[i].index) {
                events.append(.confChangeRefused(pendingIndex: pendingConfIndex))
            } else if strandsLearners(entries[i]) {
                events.append(.confChangeRefused(pendingIndex: pendingConfIndex))
            } else if let member = rejoiningMember(needed: entries[i]) {
                events.append(.removalPutOff(rejoining: member))
            } else {
                pendingConfIndex = log.lastIndex + 1 + UInt64(i)
                continue
            }
            if isLocal { refusedConfChanges.append(entries[i]) }
            entries[i] = Entry()
        }
        return entries
    }

    /// Whether a conf change removes the only voter, so that no member could lead its learners.
    private func strandsLearners(_ entry: Entry) -> Bool {
        guard members.all.count > 1, let change = try? ConfChange.decode(entry.data) else {
            return false
        }
        return change.kind == .remove && confState.members == [change.member]
    }

    /// Sets the entries' terms and indices and appends them to the leader's log.
    mutating func append(_ entries: [Entry]) {
        precondition(role == .leader, "only a leader appends")
        var entries = entries
        var index = log.lastIndex
        for i in entries.indices {
            index += 1
            entries[i].term = term
            entries[i].index = index
            uncommittedBytes += entries[i].costBytes
        }
        log.append(entries)
    }

    private mutating func forward(_ entries: [Entry], keepsConditions: Bool = true) {
        var batch: [Entry] = []
        var bytes = 0
        for entry in entries {
            let isFull = bytes + entry.costBytes > configuration.messageBytesMax
            if !batch.isEmpty, isFull || !features.batchedProposals {
                outbox.append(Message(.propose, to: leader, from: id, entries: batch))
                batch.removeAll(keepingCapacity: true)
                bytes = 0
            }
            let condition = keepsConditions && entry.kind == .confChange ? entry.index : 0
            batch.append(Entry(kind: entry.kind, index: condition, data: entry.data))
            bytes += entry.costBytes
        }
        outbox.append(Message(.propose, to: leader, from: id, entries: batch))
    }

    /// Handles proposals that another member forwarded. A former leader passes them on, and buffers
    /// them while it knows no leader.
    mutating func receiveProposals(_ message: Message) {
        guard !message.entries.isEmpty else { return malformed(message) }
        do throws(ProposalError) {
            if message.proposalOrder != nil { return try receiveOrderedProposals(message) }
            let hasConfChange = message.entries.contains { $0.kind == .confChange }
            // Commands must not overtake the buffered ones.
            if buffered.hasCommand || mustBuffer(hasConfChange: hasConfChange) {
                return try buffer(message.entries)
            }
            if role == .leader { return try lead(message.entries, isLocal: false) }
            // The sender would forward them back to this member.
            guard leader != message.from else { throw .noLeader(term: term) }
            forward(message.entries)
        } catch {
            events.append(
                .proposalsDropped(
                    count: message.entries.count, from: message.from, reason: error))
        }
    }

    /// Whether forwarded proposals have to wait until there is a leader that accepts them.
    private func mustBuffer(hasConfChange: Bool) -> Bool {
        guard role == .leader else { return leader == .none }
        // A new leader refuses conf changes until it has applied those of earlier leaders. The
        // member that forwarded one would not hear of the refusal.
        return isHoldingProposals || (hasConfChange && appliedIndex < termStartIndex)
    }

    private mutating func buffer(_ entries: [Entry]) throws(ProposalError) {
        guard buffered.add(entries, bytesMax: configuration.bufferedBytesMax) else {
            throw .noLeader(term: term)
        }
    }

    /// Appends or forwards the buffered proposals, if there is a leader that accepts them.
    mutating func releaseBufferedProposals() {
        guard !buffered.isEmpty, !isLeaderBacklogged,
            !mustBuffer(hasConfChange: buffered.hasConfChange)
        else { return }
        let entries = buffered.takeAll()
        if role == .leader { leadBuffered(entries) } else { forward(entries) }
    }

    mutating func leadBuffered(_ entries: [Entry]) {
        do throws(ProposalError) { try lead(entries, isLocal: false) } catch {
            events.append(.proposalsDropped(count: entries.count, from: id, reason: error))
        }
    }

    mutating func expireBufferedProposals() {
        // A busy leader gets to them, and their senders would not hear of a loss.
        guard isSuspended || !isLeaderBacklogged else { return }
        let ticks = 2 * configuration.electionTicks
        let count = buffered.tick(ageTicksMax: ticks) + bufferedInTerm.tick(ageTicksMax: ticks)
        guard count > 0 else { return }
        events.append(.proposalsDropped(count: count, from: id, reason: .noLeader(term: term)))
    }
}
