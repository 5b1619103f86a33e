import Cluster
import Raft
import RaftModel
import StateMachine

/// This member's commands, from their arrival to their answer.
///
///     add ─▶ queued ── propose ──▶ sent ── applied ──▶ its owner gets the result
///               ▲                    │
///               └────── lost ────────┘       see `SentCommands`
///
/// An abandoned command leaves the queue. Its client may have written a newer value through another
/// member, which it would undo. One that was sent still waits, because it may be in a leader's log.
///
/// Every owner is returned exactly once: by `applied`, or by one of the `remove` methods. Times
/// are monotonic nanoseconds.
struct Proposals {
    typealias Owner = PendingRequests.Owner

    private let timeouts: Timeouts
    /// Distinguishes this start's proposals from those of earlier starts.
    private let run: UInt64
    private var ids: RequestIDGenerator
    private var pending = PendingRequests()
    private var queue: [QueuedCommand] = []
    private(set) var queuedBytes = 0
    private var sent = SentCommands()
    private let forwardedBytesMax: Int
    private var proposedAt: Int64 = 0
    private var probeID: UInt64 = 0
    private var grace: QueueGrace
    /// Whether a queued command has a `timeToLive`.
    private var awaitsTime = false
    /// The tickets that `pending` has not marked yet, by their `Departure`.
    private var gone: Set<Ticket> = []
    private var leaving: [Ticket] = []
    private var mayQueueAbandoned = false
    /// No command is proposed before this time.
    private(set) var heldUntil = Int64.min

    init(_ configuration: EngineConfiguration, wall: Int64) {
        timeouts = Timeouts(configuration)
        grace = QueueGrace(timeouts)
        forwardedBytesMax = configuration.flow.forwardedBytes
        run = configuration.seed ^ UInt64(bitPattern: wall)
        ids = RequestIDGenerator(
            member: configuration.member, unixMilliseconds: UInt64(max(0, wall / 1_000_000)))
    }

    /// The number of owners that wait for an answer.
    var pendingCount: Int { pending.count }
    var queuedCount: Int { queue.count }

    func isWaiting(_ id: UInt64) -> Bool { pending.isWaiting(id) }

    // MARK: Arrival

    /// Returns the id for a new entry. `owner` waits for it from now on.
    mutating func nextID(for owner: Owner?, now: Int64) -> UInt64 {
        let id = ids.next()
        if let owner { pending.add(owner, id: id, deadline: now + timeouts.request) }
        return id
    }

    /// Returns the command's id.
    ///
    /// - Parameter clusterTime: needed for a time to live. nil if it is unknown.
    @discardableResult
    mutating func add(
        _ proposal: consuming Proposal, ticket: Ticket, clusterTime: Int64?, now: Int64
    )
        -> UInt64
    {
        let id = nextID(for: .client(ticket), now: now)
        var (expiration, waiting): (Int64?, QueuedCommand.TimeToLive?)
        if let timeToLive = proposal.timeToLive {
            expiration = clusterTime.map { $0 &+ timeToLive }
            if expiration == nil {
                (waiting, awaitsTime) = (.init(nanoseconds: timeToLive, since: now), true)
            }
        }
        enqueue(
            QueuedCommand(
                id: id, entry: Entry(data: proposal.entryData(id: id, expiration: expiration)),
                isAwaited: true, connection: ticket.connection, timeToLive: waiting))
        return id
    }

    /// Returns the command's id.
    @discardableResult
    mutating func add(_ command: ClusterCommand, owner: Owner? = nil, now: Int64) -> UInt64 {
        let id = nextID(for: owner, now: now)
        var queued = QueuedCommand(
            id: id, entry: Entry(data: command.entryData(id: id)), isAwaited: owner != nil)
        if case .client(let ticket)? = owner { queued.connection = ticket.connection }
        enqueue(queued)
        return id
    }

    /// Adds a command of another member.
    mutating func add(forwarded command: QueuedCommand) {
        assert(!command.isAwaited, "its owner waits on the other member")
        enqueue(command)
    }

    private mutating func enqueue(_ command: QueuedCommand) {
        queuedBytes += command.bytes
        queue.append(command)
    }

    // MARK: Clients that leave

    mutating func abandon(_ ticket: Ticket, _ departure: Departure) {
        if departure == .gone { gone.insert(ticket) } else { leaving.append(ticket) }
    }

    /// The commands of `Departure.inputEnded` have had their chance.
    mutating func endLastChance() {
        if !leaving.isEmpty { gone.formUnion(exchange(&leaving, with: [])) }
    }

    /// This member was paused until `now`. Its sockets may hold cancellations, which have to be
    /// read before a command is proposed.
    mutating func paused(until now: Int64) { heldUntil = now + timeouts.heartbeat / 2 }

    func isAbandoned(_ id: UInt64) -> Bool { pending.isAbandoned(id) }

    /// Drops the abandoned commands that are in no log, and returns their owners.
    mutating func removeAbandoned() -> [Owner] {
        guard exchange(&mayQueueAbandoned, with: false) || !gone.isEmpty else { return [] }
        if !gone.isEmpty { pending.abandon(exchange(&gone, with: [])) }
        return removeOwnersOfQueued { $1.isAbandoned($0) }
    }

    mutating func removeQueuedOfClients() -> [Owner] { removeOwnersOfQueued { $1.isOfClient($0) } }

    private mutating func removeOwnersOfQueued(
        where isDropped: (UInt64, PendingRequests) -> Bool
    ) -> [Owner] {
        let owners = queue.compactMap { isDropped($0.id, pending) ? pending.remove($0.id) : nil }
        if !owners.isEmpty { removeQueued { $0.isAwaited && !$1.isWaiting($0.id) } }
        return owners
    }

    private mutating func removeQueued(where isDropped: (QueuedCommand, PendingRequests) -> Bool) {
        queue.removeAll { [pending] in isDropped($0, pending) }
        queuedBytes = queue.bytes
        if awaitsTime { awaitsTime = queue.contains { $0.timeToLive != nil } }
    }

    // MARK: To Raft

    /// Queues the commands again that an entry of a later term has proved lost.
    mutating func requeueLost(appliedTerm: UInt64, now: Int64) {
        requeue(sent.removeLost(appliedTerm: appliedTerm, now: now, wait: timeouts.election / 2))
    }

    /// Follows overdue commands with a barrier, because only a later one can prove them lost.
    /// A command gets one, since further ones could overtake it again and again on a slow link.
    mutating func probeIfOverdue(now: Int64) {
        guard queue.isEmpty, now - proposedAt >= timeouts.election,
            let id = sent.lastOrderedID, id > probeID
        else { return }
        probeID = add(.barrier, owner: .probe, now: now)
    }

    /// Proposes the oldest queued commands, as many as there is room for. It does not wait for the
    /// last batch, because that would add up to a round trip between distant members.
    ///
    /// - Parameters:
    ///   - isOrdered: whether the leader takes ordered proposals.
    ///   - clusterTime: nil if it is unknown.
    mutating func propose(to raft: inout Raft, isOrdered: Bool, clusterTime: Int64?, now: Int64) {
        guard !queue.isEmpty, !sent.hasAny(before: raft.term) else { return }
        if awaitsTime {
            guard let clusterTime else { return }
            setExpirations(clusterTime: clusterTime, now: now)
        }
        assert(queue.allSatisfy { $0.timeToLive == nil }, "no key lives for ever by mistake")
        let count = proposableCount(raft, now: now)
        grace.isHeldBack = count < queue.count
        guard count > 0 else { return }
        let entries = (0..<count).map { queue[$0].entry }
        do throws(ProposalError) {
            if isOrdered {
                try raft.proposeInOrder(entries, run: run)
            } else {
                try raft.propose(entries)
            }
            sent.add(queue[..<count], term: raft.term, isOrdered: isOrdered)
            queuedBytes = count == queue.count ? 0 : queuedBytes - queue[..<count].bytes
            queue.removeFirst(count)
            proposedAt = now
        } catch {
            // A transfer is in progress. The commands stay queued in order, until a later pump
            // succeeds or their clients time out.
        }
    }

    private func proposableCount(_ raft: Raft, now: Int64) -> Int {
        var room = raft.isLeader ? raft.proposalRoomBytes : forwardedBytesMax - sent.bytes
        guard room < queuedBytes else { return queue.count }
        let count = queue.prefix {
            room -= $0.bytes
            return room >= 0
        }.count
        guard count == 0 else { return count }
        // A command above the limit must not wait for ever.
        if raft.isLeader { return raft.proposalRoomBytes > 0 ? 1 : 0 }
        // The sent commands may be lost, which only a later one can show.
        return sent.bytes == 0 || now - proposedAt >= timeouts.election ? 1 : 0
    }

    private mutating func setExpirations(clusterTime: Int64, now: Int64) {
        for i in queue.indices {
            guard let time = queue[i].timeToLive.take() else { continue }
            let expiration = clusterTime &- (now - time.since) &+ time.nanoseconds
            Proposal.setExpiration(expiration, in: &queue[i].entry.data)
        }
        (awaitsTime, queuedBytes) = (false, queue.bytes)
    }

    private mutating func requeue(_ commands: [QueuedCommand]) {
        guard !commands.isEmpty else { return }
        queue.insert(contentsOf: commands, at: 0)
        queuedBytes += commands.bytes
        mayQueueAbandoned = true
    }

    // MARK: Ends

    /// Returns the owner of an applied command, or nil if none waits here. Also returns the owners
    /// of earlier commands that are lost and cannot be proposed again.
    mutating func applied(_ id: UInt64) -> (owner: Owner, overtaken: [Owner])? {
        guard let owner = pending.remove(id) else { return nil }
        if !queue.isEmpty { grace.commandApplied() }
        guard let (again, failed) = sent.applied(id) else { return (owner, []) }
        requeue(again)
        return (owner, failed.compactMap { pending.remove($0.id) })
    }

    /// Returns the owner of an id from `nextID`, or nil if it does not wait any more.
    mutating func removeOwner(of id: UInt64) -> Owner? { pending.remove(id) }

    /// Returns the owners that have timed out, and drops their commands.
    mutating func removeExpired(now: Int64) -> [Owner] {
        var owners: [Owner] = []
        let limit = grace.expiryTime(now: now)
        while let owner = pending.removeExpired(now: limit) { owners.append(owner) }
        guard !owners.isEmpty else { return [] }
        removeQueued { !$1.isWaiting($0.id) }
        sent.removeAll { [pending] in !pending.isWaiting($0) }
        return owners
    }

    /// Drops the queued commands, which are in no log, and returns their owners.
    mutating func removeQueued() -> [Owner] {
        (awaitsTime, queuedBytes) = (false, 0)
        return exchange(&queue, with: []).compactMap { pending.remove($0.id) }
    }

    mutating func removeAll() -> [Owner] {
        (queue, queuedBytes, sent, awaitsTime) = ([], 0, SentCommands(), false)
        return pending.removeAll()
    }

    /// A snapshot can contain the sent commands, so they must not be proposed again.
    mutating func snapshotInstalled() { sent = SentCommands() }
}
