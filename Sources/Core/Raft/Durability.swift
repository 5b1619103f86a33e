import DequeModule
import RaftModel

/// Tracks the batches that are being written, and the messages that wait for them.
///
/// Batches are numbered in the order in which they are issued and reported. If entries are
/// overwritten while their batch is being written, `truncated(from:)` removes them from it, so that
/// they do not count as durable when the batch is reported.
struct Durability: Sendable {
    private struct Batch: Sendable {
        var sequence: UInt64
        /// The last durable index once the batch is written, or 0 if none of its entries count.
        var lastIndex: UInt64
        var snapshotIndex: UInt64
    }

    private struct Held: Sendable {
        var sequence: UInt64
        var message: Message
    }

    /// The last batch issued, the last issued that needs a sync, and the last reported.
    private(set) var issued: UInt64 = 0
    private(set) var issuedSync: UInt64 = 0
    private(set) var reported: UInt64 = 0
    /// The last durable index of this member's log.
    private(set) var lastIndex: UInt64
    private var batches = Deque<Batch>()
    private var held = Deque<Held>()

    init(lastIndex: UInt64) { self.lastIndex = lastIndex }

    /// Returns the number of a new batch that extends the log to `lastIndex`.
    mutating func issue(lastIndex: UInt64, snapshotIndex: UInt64, needsSync: Bool) -> UInt64 {
        issued += 1
        if needsSync {
            issuedSync = issued
            batches.append(
                Batch(sequence: issued, lastIndex: lastIndex, snapshotIndex: snapshotIndex))
        }
        return issued
    }

    /// Records that all batches through `sequence` are durable. Returns the index of the newest
    /// snapshot that they installed, or 0.
    mutating func persisted(through sequence: UInt64) -> UInt64 {
        precondition(sequence <= issued, "batch \(sequence) was never handed out")
        reported = max(reported, sequence)
        var installed: UInt64 = 0
        while let batch = batches.first, batch.sequence <= sequence {
            lastIndex = max(lastIndex, batch.lastIndex)
            installed = max(installed, batch.snapshotIndex)
            batches.removeFirst()
        }
        return installed
    }

    /// Entries from `index` on were removed from the log. Their copies on disk no longer count.
    mutating func truncated(from index: UInt64) {
        lastIndex = min(lastIndex, index - 1)
        for i in batches.indices {
            batches[i].lastIndex = min(batches[i].lastIndex, index - 1)
        }
    }

    /// A snapshot replaced the whole log. Nothing that is being written counts any more.
    mutating func restarted() {
        lastIndex = 0
        for i in batches.indices { (batches[i].lastIndex, batches[i].snapshotIndex) = (0, 0) }
    }

    /// Keeps a message until batch `sequence` is durable.
    mutating func hold(_ message: Message, until sequence: UInt64) {
        assert(held.last.map { $0.sequence <= sequence } ?? true, "messages are held in order")
        held.append(Held(sequence: sequence, message: message))
    }

    mutating func takeReleased() -> Message? {
        guard let first = held.first, first.sequence <= reported else { return nil }
        return held.removeFirst().message
    }

    /// The term is over, so its messages are obsolete.
    mutating func dropHeld() { held.removeAll(keepingCapacity: true) }

    /// Whether every held message waits for a batch that was issued. True after each `Ready`.
    var isHeldCovered: Bool { held.last.map { $0.sequence <= issued } ?? true }
}
