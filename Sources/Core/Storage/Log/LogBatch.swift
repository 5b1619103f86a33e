public import RaftModel

/// State and entries that the engine wants saved together.
public struct LogBatch: Sendable {
    /// Rises from batch to batch. `onDurable` reports it.
    public var sequence: UInt64
    /// Nil if unchanged.
    public var hardState: HardState?
    /// These entries replace the log from `entries[0].index` on.
    public var entries: [Entry]
    /// A snapshot to record in the log. Its file is already durable.
    public var snapshot: WALSnapshotRecord?
    /// Whether something waits for this batch to be durable. A new commit index alone can wait for
    /// the next sync.
    public var needsSync: Bool

    public init(
        sequence: UInt64, hardState: HardState? = nil, entries: [Entry] = [],
        snapshot: WALSnapshotRecord? = nil, needsSync: Bool = true
    ) {
        precondition(needsSync || (entries.isEmpty && snapshot == nil))
        self.sequence = sequence
        self.hardState = hardState
        self.entries = entries
        self.snapshot = snapshot
        self.needsSync = needsSync
    }

    /// Approximate memory in the queue.
    var sizeBytes: Int { entries.reduce(64) { $0 + $1.data.count + 64 } }
}
