import RaftModel

extension Raft {
    /// Returns the effects of all calls since the last `Ready`, or nil if there are none.
    ///
    /// The leader's appends are made here, one for each follower (more only past
    /// `messageBytesMax`), so that everything proposed since the last call travels together.
    public mutating func takeReady() -> Ready? { takeReady(withCommitted: true) }

    /// - Parameter withCommitted: if false, committed entries wait for a later `Ready`.
    package mutating func takeReady(withCommitted: Bool) -> Ready? {
        isHoldingBack = false
        releaseBufferedProposals()
        releaseOrderedProposals()
        if role == .leader {
            openReadRound()
            sendAppends()
        }
        var ready = Ready()
        emitSoftState(&ready)
        ready.persist = takePersistBatch()
        if withCommitted { ready.committed = takeCommitted() }
        swap(&ready.messages, &outbox)
        swap(&ready.readStates, &readStates)
        swap(&ready.snapshotsWanted, &snapshotsWanted)
        swap(&ready.entriesWanted, &entriesWanted)
        swap(&ready.refusedConfChanges, &refusedConfChanges)
        swap(&ready.events, &events)
        assert(durability.isHeldCovered, "a held message waits for a batch that was never issued")
        return ready.isEmpty ? nil : ready
    }

    private mutating func emitSoftState(_ ready: inout Ready) {
        let state = SoftState(leader: leader, role: role)
        guard state != emittedSoftState else { return }
        if leader != emittedSoftState.leader {
            events.append(.leaderChanged(from: emittedSoftState.leader, to: leader, term: term))
        }
        emittedSoftState = state
        ready.softState = state
    }

    private var hardState: HardState { HardState(term: term, vote: vote, commit: commitIndex) }

    /// Whether there is unwritten state that an answer may depend on.
    private var hasUnemittedPromise: Bool {
        term != emittedHardState.term || vote != emittedHardState.vote
            || log.emitted < log.lastIndex || snapshotToPersist != nil
    }

    private mutating func takePersistBatch() -> PersistBatch? {
        let needsSync = hasUnemittedPromise
        let isChanged = hardState != emittedHardState
        guard needsSync || isChanged else { return nil }
        if !needsSync, holdInForce != nil {
            isHoldingBack = true
            return nil
        }
        emittedHardState = hardState
        let snapshot = snapshotToPersist
        snapshotToPersist = nil
        let entries = log.takeUnemitted()
        let snapshotIndex = snapshot?.metadata.index ?? 0
        let sequence = durability.issue(
            lastIndex: entries.last?.index ?? snapshotIndex, snapshotIndex: snapshotIndex,
            needsSync: needsSync)
        return PersistBatch(
            sequence: sequence, snapshot: snapshot, entries: entries,
            hardState: isChanged ? hardState : nil, needsSync: needsSync)
    }

    private mutating func takeCommitted() -> [Entry] {
        let last = min(commitIndex, durability.lastIndex)
        guard last > handedOutIndex, !needsStateTransfer, !isReplacingState else { return [] }
        let (entries, _) = log.slice(
            from: handedOutIndex + 1, through: last, bytesMax: configuration.committedBytesMax)
        handedOutIndex += UInt64(entries.count)
        return entries
    }

    /// The owner reports that every batch up to and including `sequence` is durable, and that their
    /// snapshots are installed.
    ///
    /// Reports come in order. A report also covers all earlier batches.
    public mutating func persisted(through sequence: UInt64) {
        let installed = durability.persisted(through: sequence)
        appliedIndex = max(appliedIndex, installed)
        if installed > 0 { isReplacingState = false }
        rejoinIfComplete()
        while let message = durability.takeReleased() { deliver(message) }
        guard role == .leader, let own = members.position(of: id) else { return }
        if members.all[own].acknowledged(durability.lastIndex) { advanceCommit() }
    }

    /// The owner reports that it has applied every entry up to and including `index`.
    public mutating func applied(through index: UInt64) {
        precondition(index <= handedOutIndex, "entry \(index) was never handed out")
        appliedIndex = max(appliedIndex, index)
        rejoinIfComplete()
    }

    // MARK: Messages that wait for the disk

    /// Sends a message that depends on this member's current term, vote and log, once they are
    /// durable.
    mutating func sendWhenDurable(_ message: Message) {
        let gate = hasUnemittedPromise ? durability.issued + 1 : durability.issuedSync
        if gate <= durability.reported {
            deliver(message)
        } else {
            durability.hold(message, until: gate)
        }
    }

    private mutating func deliver(_ message: Message) {
        assert(message.term == term, "promises of a past term are dropped")
        if message.to == id { return receiveVoteResponse(message) }  // the candidate's own vote
        // An acknowledgement covers all earlier entries, so it replaces an earlier one.
        if message.kind == .appendResponse, let last = outbox.last, !last.reject,
            last.kind == .appendResponse, last.to == message.to, last.term == term
        {
            if message.index > last.index { outbox[outbox.count - 1] = message }
        } else {
            outbox.append(message)
        }
    }
}
