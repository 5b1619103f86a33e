import Raft

/// The reads that wait: linearizable ones for a read index, plain ones for the store. Times are
/// monotonic nanoseconds.
struct Reads {
    /// The batches whose read index is requested.
    enum Round {
        /// The reads of this turn.
        case new
        /// Those whose request or answer may be lost.
        case overdue
        /// All without an answer, because there is a new leader.
        case unanswered
    }

    private struct Delayed {
        let ticket: Ticket
        /// The store index that the client has already seen, or 0.
        let storeIndex: UInt64
        let deadline: Int64
    }

    private let timeouts: Timeouts
    private let countMax: Int
    private var linearizable: PendingReads
    private var delayed: [Delayed] = []

    init(_ configuration: EngineConfiguration, wall: Int64) {
        (timeouts, countMax) = (Timeouts(configuration), configuration.pendingMax)
        linearizable = PendingReads(firstContext: UInt64(bitPattern: wall))
    }

    var linearizableCount: Int { linearizable.count }
    var hasDelayed: Bool { !delayed.isEmpty }

    /// Returns why the read is refused, or nil.
    mutating func addLinearizable(_ ticket: Ticket) -> Refusal? {
        guard linearizable.count < countMax else { return .tooManyRequests(limit: countMax) }
        linearizable.add(ticket)
        return nil
    }

    /// Adds a plain read. Returns why it is refused, or nil.
    mutating func delay(_ ticket: Ticket, until storeIndex: UInt64, now: Int64) -> Refusal? {
        guard delayed.count < countMax else { return .tooManyRequests(limit: countMax) }
        delayed.append(
            Delayed(ticket: ticket, storeIndex: storeIndex, deadline: now + timeouts.request))
        return nil
    }

    // MARK: Read indices

    /// Removes and returns the reads that have to go through the log, because some member is an
    /// etcd 2.3.
    mutating func requestIndices(_ round: Round, from raft: inout Raft, now: Int64) -> [Ticket] {
        guard round != .new else {
            let context = linearizable.closeBatch(now: now, deadline: now + timeouts.request)
            return context.map { requestIndex($0, from: &raft) } ?? []
        }
        let since = round == .overdue ? now - timeouts.election / 2 : now
        return linearizable.repeatUnanswered(since: since, now: now)
            .flatMap { requestIndex($0, from: &raft) }
    }

    private mutating func requestIndex(_ context: UInt64, from raft: inout Raft) -> [Ticket] {
        switch raft.readIndex(context: context) {
        case .asked, .noLeader: []
        case .unsupported: linearizable.removeBatch(context)
        }
    }

    mutating func confirm(_ context: UInt64, index: UInt64) {
        linearizable.confirm(context, index: index)
    }

    // MARK: Ends

    /// Answers the reads that the store can serve.
    ///
    /// - Parameter storeIndex: nil while plain reads must wait.
    mutating func answer(
        applied: UInt64, storeIndex: UInt64?, into answers: inout [(Ticket, Outcome)]
    ) {
        linearizable.removeReadable(applied: applied) { answers.append(($0, .readable)) }
        guard let storeIndex else { return }
        delayed.removeAll { read in
            guard read.storeIndex <= storeIndex else { return false }
            answers.append((read.ticket, .readable))
            return true
        }
    }

    /// Returns the reads that have timed out.
    ///
    /// - Parameters:
    ///   - cause: the refusal for linearizable reads.
    ///   - storeIndex: nil while plain reads must wait.
    mutating func removeExpired(
        now: Int64, cause: Refusal, storeIndex: UInt64?
    ) -> [(Ticket, Refusal)] {
        var expired = linearizable.removeExpired(now: now).map { ($0, cause) }
        delayed.removeAll { read in
            guard read.deadline <= now else { return false }
            if let storeIndex, read.storeIndex > storeIndex {
                expired.append((read.ticket, .behind(wanted: read.storeIndex, at: storeIndex)))
            } else {
                expired.append((read.ticket, .timedOut))
            }
            return true
        }
        return expired
    }

    mutating func removeAll() -> [Ticket] {
        linearizable.removeAll() + exchange(&delayed, with: []).map(\.ticket)
    }
}
