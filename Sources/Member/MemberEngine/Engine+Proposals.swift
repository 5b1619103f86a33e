import Cluster
import Raft
package import RaftModel
package import StateMachine

/// An encoded command that waits to be proposed.
struct QueuedCommand {
    var id: UInt64
    var entry: Entry
    /// Whether `PendingRequests` has its id.
    var isAwaited = false
    /// The connection of its client, or nil if it is the engine's own.
    var connection: UInt32?
    /// Set while the command has no expiration, because the cluster's time is unknown.
    var timeToLive: TimeToLive?

    struct TimeToLive {
        var nanoseconds: Int64
        /// When the request arrived, in monotonic nanoseconds.
        var since: Int64
    }

    mutating func expire(at time: Int64) {
        let data = entry.data.withUnsafeBytes { bytes -> [UInt8]? in
            guard var view = try? RequestView.decode(bytes) else { return nil }
            view.expiration = time
            return view.encoded()
        }
        if let data { entry.data = data }
        timeToLive = nil
    }
}

extension Engine {
    /// Proposes a client's command. The answer is in the `Effects` of a later pump, under `ticket`.
    ///
    /// `view` must be valid during the call only. Its bytes are copied once, into the log entry.
    /// Its id is set here. If `pendingMax` clients are waiting, the command is refused and nothing
    /// is written.
    ///
    /// - Parameter timeToLive: nanoseconds from now (call `advance` before), or nil. Overflow
    ///   wraps, as in etcd.
    package func propose(_ proposal: Proposal, ticket: Ticket) {
        if let refusal = refusalOfProposals { return refuse(ticket, refusal) }
        let expiration = proposal.timeToLive.map { clusterTime &+ $0 }
        enqueue(owner: .client(ticket)) { proposal.entryData(id: $0, expiration: expiration) }
        guard let timeToLive = proposal.timeToLive, !isTimeKnown else { return }
        queue[queue.count - 1].timeToLive = .init(nanoseconds: timeToLive, since: now)
        isTimeAwaited = true
    }

    /// Why clients' commands and conf changes are refused now, or nil.
    var refusalOfProposals: Refusal? {
        if stopReason != nil { return .stopped }
        if isDiskFull { return .diskFull }
        // A leader's clients wait, because no other member could take their writes.
        if isDiskStalled, !raft.isLeader { return .diskStalled }
        if raft.needsStateTransfer { return .stateIsVoid }
        guard pending.count < configuration.pendingMax else {
            return .tooManyRequests(limit: configuration.pendingMax)
        }
        return nil
    }

    /// Sets a command's id and queues it. The next pump proposes all queued commands.
    func enqueue(_ view: RequestView, owner: PendingRequests.Owner?) {
        var view = view
        enqueue(owner: owner) { id in
            view.id = id
            return view.encoded()
        }
    }

    func enqueue(owner: PendingRequests.Owner?, _ encode: (UInt64) -> [UInt8]) {
        let id = requestIDs.next()
        var command = QueuedCommand(id: id, entry: Entry(data: encode(id)))
        if let owner {
            pending.add(owner, id: id, deadline: now + requestTimeout)
            command.isAwaited = true
            if case .client(let ticket) = owner { command.connection = ticket.connection }
        }
        queue.append(command)
    }

    /// Proposes all queued commands, if there is a leader.
    func proposeQueued() {
        guard !mayBeDeposed, !isDiskStalled else { return }
        proposeMemberChange()
        requeue(sent.takeLost(appliedTerm: appliedTerm, now: now, patience: electionTimeout / 2))
        guard !queue.isEmpty, raft.leader != .none, raft.leader != silentLeader,
            !sent.hasAny(before: raft.term), !isTimeAwaited || countTimesToLive()
        else { return }
        var entries: [Entry] = []
        entries.reserveCapacity(queue.count)
        for command in queue { entries.append(command.entry) }
        let isOrdered = raft.isLeader || orderingMembers.contains(raft.leader)
        do throws(ProposalError) {
            if isOrdered {
                try raft.proposeInOrder(entries, run: runID)
            } else {
                try raft.propose(entries)
            }
            sent.add(queue, term: raft.term, isOrdered: isOrdered)
            queue.removeAll(keepingCapacity: true)
        } catch {
            // A transfer is in progress, or too much is uncommitted. The commands stay queued in
            // order, until a later pump succeeds or their clients time out.
        }
    }

    /// Records whether a member takes ordered proposals when it leads.
    package func setOrdersProposals(_ member: MemberID, _ isOrdering: Bool) {
        if isOrdering { orderingMembers.insert(member) } else { orderingMembers.remove(member) }
    }

    /// Called when a command that a request waited for is applied.
    func settleSent(through id: UInt64) {
        guard let (again, failed) = sent.applied(id) else { return }
        requeue(again)
        for command in failed {
            if let owner = pending.take(command.id) { giveUp(owner, .timedOut) }
        }
    }

    private func requeue(_ commands: [QueuedCommand]) {
        if !commands.isEmpty { queue.insert(contentsOf: commands, at: 0) }
    }

    /// Sets the expirations that wait for the cluster's time. Returns false if the time is still
    /// unknown. Then the whole queue waits, so that a client's commands keep their order.
    private func countTimesToLive() -> Bool {
        guard isTimeKnown else { return false }
        for i in queue.indices {
            guard let time = queue[i].timeToLive else { continue }
            queue[i].expire(at: clusterTime &- (now - time.since) &+ time.nanoseconds)
        }
        isTimeAwaited = false
        return true
    }

    /// Answers requests that have timed out, and drops their commands if they are not proposed yet.
    func expireRequests() {
        var isAnyExpired = false
        while let owner = pending.takeExpired(now: now) {
            isAnyExpired = true
            giveUp(owner, timeoutRefusal)
        }
        for ticket in reads.takeExpired(now: now) { refuse(ticket, timeoutRefusal) }
        expireDelayedReads()
        guard isAnyExpired else { return }
        queue.removeAll { !pending.isWaiting($0.id) }
        sent.removeAll { !pending.isWaiting($0) }
        if isTimeAwaited { isTimeAwaited = queue.contains { $0.timeToLive != nil } }
        memberChanges.removeAll { !pending.isWaiting($0) }
    }

    func giveUp(_ owner: PendingRequests.Owner, _ refusal: Refusal) {
        switch owner {
        case .client(let ticket): refuse(ticket, refusal)
        case .memberChange(let ticket, let kind):
            answer(ticket, kind, .failure(.refused(refusal)))
        case .publication: isPublishing = false
        case .promotion: isPromoting = false
        case .timeMark: break
        }
    }

    func refuse(_ ticket: Ticket, _ refusal: Refusal) {
        effects.answers.append((ticket, .refused(refusal)))
    }

    /// Adds the likely cause to a time-out.
    private var timeoutRefusal: Refusal {
        if isDiskStalled { return .timedOutDiskStalled }
        guard let lostAt = leaderLostAt, now - lostAt < requestTimeout else { return .timedOut }
        return .timedOutLeaderLost
    }

    /// Answers all waiting requests. No more are accepted.
    package func stop(_ reason: StopReason?) {
        let refusal: Refusal = reason == .removedFromCluster ? .removed : .stopped
        if reason == .removedFromCluster { answerOwnRemoval() }
        for owner in pending.takeAll() { giveUp(owner, refusal) }
        refuseWaitingReads(refusal)
        queue.removeAll()
        sent = SentCommands()
        memberChanges.removeAll { _ in true }
    }
}
