import Cluster
import Raft
import RaftModel
import StateMachine

extension Engine {
    /// The store is damaged and is being replaced by the leader's. No request is answered
    /// meanwhile.
    package var needsStateTransfer: Bool { raft.needsStateTransfer }

    /// Whether plain reads can be answered from the store.
    ///
    /// After a start, the store must first have everything that was committed by then. Otherwise a
    /// client could see an older state than before (see `CatchingUp`). A member that hears no
    /// leader for two election timeouts answers from what it has, as etcd does.
    ///
    /// A member whose log lost entries answers nothing until it has them again, and one whose disk
    /// is stalled until the disk is back.
    package var isReadable: Bool {
        guard !raft.needsStateTransfer, !raft.isRejoining, isMember, !isDiskStalled else {
            return false
        }
        return (catchingUp.isDone(applied: appliedIndex) && isListed)
            || catchingUp.hasBeenAlone(for: 2 * electionTimeout, now: now)
    }

    /// Whether the list of members has this member's name and client URLs. Clients that take their
    /// endpoints from that list would otherwise lose the member that they are talking to.
    private var isListed: Bool {
        // A full disk must not keep reads waiting for the publication.
        guard !isPublished, !isDiskFull else { return true }
        let (own, attributes) = (membership.enrolled(memberID), configuration.attributes)
        return own?.name == attributes.name && own?.clientURLs == attributes.clientURLs
    }

    private var refusalOfReads: Refusal? {
        if stopReason != nil { return .stopped }
        if raft.needsStateTransfer { return .stateIsVoid }
        return isDiskStalled ? .diskStalled : nil
    }

    func refuseWaitingReads(_ refusal: Refusal) {
        for ticket in reads.takeAll() { refuse(ticket, refusal) }
        for read in delayedReads { refuse(read.ticket, refusal) }
        delayedReads.removeAll()
    }

    /// The last entry that a restart would find applied. A leader's snapshot counts once the log
    /// names it durably.
    package var durablyAppliedIndex: UInt64 { raft.appliedIndex }

    /// Whether plain reads can be answered, from a store that has reached `storeIndex`.
    package func isReadable(at storeIndex: UInt64) -> Bool {
        state.storeIndex >= storeIndex && isReadable
    }

    /// Answers `.readable` once `isReadable(at: storeIndex)` holds, in the next pump at the
    /// earliest.
    package func whenReadable(at storeIndex: UInt64 = 0, ticket: Ticket) {
        if let refusal = refusalOfReads { return refuse(ticket, refusal) }
        guard delayedReads.count < configuration.pendingMax else {
            return refuse(ticket, .tooManyRequests(limit: configuration.pendingMax))
        }
        delayedReads.append(
            DelayedRead(ticket: ticket, storeIndex: storeIndex, deadline: now + requestTimeout))
    }

    /// Answers `.readable` when the store has everything that any member acknowledged before this
    /// call. Costs one round of heartbeats for all reads of a turn, and no log entry.
    package func readLinearizably(ticket: Ticket) {
        if let refusal = refusalOfReads { return refuse(ticket, refusal) }
        guard reads.count < configuration.pendingMax else {
            return refuse(ticket, .tooManyRequests(limit: configuration.pendingMax))
        }
        reads.add(ticket)
    }

    /// Requests a read index for this turn's reads.
    func askForReadIndices() {
        if let context = reads.takeBatch(now: now, deadline: now + requestTimeout) {
            ask(context)
        }
    }

    /// Repeats requests whose message or answer may be lost.
    func askAgain() {
        let since = now - electionTimeout / 2
        for context in reads.takeUnanswered(since: since, now: now) { ask(context) }
    }

    /// Repeats all unanswered requests, because there is a new leader.
    func askNewLeader() {
        for context in reads.takeUnanswered(since: now, now: now) { ask(context) }
    }

    private func ask(_ context: UInt64) {
        switch raft.readIndex(context: context) {
        case .asked, .noLeader: break  // repeated until there is an answer
        case .unsupported: readThroughLog(context)
        }
    }

    /// Some member is an etcd 2.3, so the read goes through the log, as in etcd.
    private func readThroughLog(_ context: UInt64) {
        for ticket in reads.takeBatch(context) {
            Self.withReadOfAll { enqueue($0, owner: .client(ticket)) }
        }
    }

    /// Calls `body` with a command that changes nothing and that every version of etcd accepts.
    static func withReadOfAll(_ body: (RequestView) -> Void) {
        Array(StorePath.keys.utf8).withUnsafeBytes { path in
            var view = RequestView()
            view.method = .quorumGet
            (view.path, view.quorum) = (path, true)
            body(view)
        }
    }

    /// Answers reads whose index is applied, and plain reads that waited for the store.
    func answerReads() {
        reads.takeReadable(applied: appliedIndex) { effects.answers.append(($0, .readable)) }
        guard !delayedReads.isEmpty, isReadable else { return }
        let storeIndex = state.storeIndex
        delayedReads.removeAll { read in
            guard read.storeIndex <= storeIndex else { return false }
            effects.answers.append((read.ticket, .readable))
            return true
        }
    }

    func expireDelayedReads() {
        let storeIndex = state.storeIndex
        delayedReads.removeAll { read in
            guard read.deadline <= now else { return false }
            let isBehind = isReadable && read.storeIndex > storeIndex
            refuse(
                read.ticket,
                isBehind ? .behind(wanted: read.storeIndex, at: storeIndex) : .timedOut)
            return true
        }
    }
}

/// A plain read that waits for the store.
struct DelayedRead {
    let ticket: Ticket
    /// The store index that the client has already seen, or 0.
    let storeIndex: UInt64
    /// Monotonic nanoseconds.
    let deadline: Int64
}
