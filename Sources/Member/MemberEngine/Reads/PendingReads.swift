import DequeModule

/// Linearizable reads that wait, first for a read index, then until that index is applied.
///
/// The reads of a turn form one batch, which one read index serves.
///
///     collecting ──ask──▶ asked (context n) ──read index──▶ confirmed (index) ──applied──▶ done
///
/// Asking has no side effects, so a batch without an answer is asked for again.
struct PendingReads {
    struct Batch {
        var tickets: [Ticket]
        /// Monotonic nanoseconds. The same for all reads of a batch.
        var deadline: Int64
        /// When the read index was last requested, in monotonic nanoseconds.
        var askedAt: Int64
    }

    private var collecting: [Ticket] = []
    private var asked: [UInt64: Batch] = [:]
    /// In ascending order, for repeats and time-outs.
    private var contexts = Deque<UInt64>()
    private var confirmed: [(index: UInt64, batch: Batch)] = []
    private var lastContext: UInt64
    /// The number of reads that are not answered yet.
    private(set) var count = 0

    /// Contexts increase from `firstContext`. It must be higher than any context of an earlier run,
    /// whose late answers must not match.
    init(firstContext: UInt64) { lastContext = firstContext }

    mutating func add(_ ticket: Ticket) {
        collecting.append(ticket)
        count += 1
    }

    /// Closes the current batch and returns its context, or nil if it is empty.
    mutating func closeBatch(now: Int64, deadline: Int64) -> UInt64? {
        guard !collecting.isEmpty else { return nil }
        lastContext += 1
        asked[lastContext] = Batch(tickets: collecting, deadline: deadline, askedAt: now)
        contexts.append(lastContext)
        collecting.removeAll(keepingCapacity: true)
        return lastContext
    }

    /// Removes a batch and returns its reads.
    mutating func removeBatch(_ context: UInt64) -> [Ticket] {
        guard let batch = asked.removeValue(forKey: context) else { return [] }
        count -= batch.tickets.count
        dropAnswered()
        return batch.tickets
    }

    /// Records the read index of a batch. Unknown contexts are late answers and are ignored.
    mutating func confirm(_ context: UInt64, index: UInt64) {
        guard let batch = asked.removeValue(forKey: context) else { return }
        confirmed.append((index, batch))
        dropAnswered()
    }

    /// Removes the reads whose index is applied, and calls `body` for each.
    mutating func removeReadable(applied: UInt64, _ body: (Ticket) -> Void) {
        guard !confirmed.isEmpty else { return }
        confirmed.removeAll { index, batch in
            guard index <= applied else { return false }
            count -= batch.tickets.count
            batch.tickets.forEach(body)
            return true
        }
    }

    /// Returns the unanswered batches that were last asked for at or before `since`, and marks them
    /// as asked.
    mutating func repeatUnanswered(since: Int64, now: Int64) -> [UInt64] {
        var again: [UInt64] = []
        for context in contexts {
            guard let batch = asked[context], batch.askedAt <= since else { continue }
            asked[context]?.askedAt = now
            again.append(context)
        }
        return again
    }

    /// Removes and returns the reads whose deadline has passed.
    mutating func removeExpired(now: Int64) -> [Ticket] {
        var expired: [Ticket] = []
        while let context = contexts.first, let batch = asked[context], batch.deadline <= now {
            expired += batch.tickets
            asked[context] = nil
            dropAnswered()
        }
        confirmed.removeAll { _, batch in
            guard batch.deadline <= now else { return false }
            expired += batch.tickets
            return true
        }
        count -= expired.count
        return expired
    }

    mutating func removeAll() -> [Ticket] {
        var all = collecting
        for context in contexts { all += asked[context]?.tickets ?? [] }
        for (_, batch) in confirmed { all += batch.tickets }
        self = PendingReads(firstContext: lastContext)
        return all
    }

    private mutating func dropAnswered() {
        while let context = contexts.first, asked[context] == nil { contexts.removeFirst() }
    }
}
