import RaftModel

/// This member's snapshots: the one that is being saved, and a leader's that waits to be installed.
///
///     begin ─▶ effects.snapshot: an image, made in O(1)    the owner writes it on another thread
///           ◀─ saved: it is durable                        the log in memory is compacted
///     effects.snapshotsWanted                              the owner sends a saved one, or wants a
///           ◀─ Engine.snapshotMessage(_:to:)               new one
///     accepted ◀─ a leader's snapshot file
///     install  ─▶ effects.persist with a snapshot          the state is replaced; the log names
///                                                          the snapshot before the batch's entries
struct Snapshots {
    private static let retryInterval: Int64 = 30_000_000_000

    /// The index of the newest durable snapshot, or 0.
    private(set) var index: UInt64
    private var policy = SnapshotPolicy()
    private var saving: (index: UInt64, begun: (entries: UInt64, logBytes: Int))?
    private var isWanted = false
    /// Monotonic nanoseconds.
    private var retryAt: Int64 = 0
    /// The last snapshot differed from the state when it was read back.
    private var hasFailedReadBack = false
    private var accepted: (snapshot: ReceivedSnapshot, repairsState: Bool)?

    /// - Parameter stateBytes: the uncompressed size of the snapshot at `index`.
    init(_ configuration: EngineConfiguration, index: UInt64, stateBytes: Int) {
        self.index = index
        policy.entriesMin = configuration.snapshotEntryCount
        policy.logBytesMax = configuration.snapshotLogBytes
        policy.saved(stateBytes: stateBytes)
    }

    /// The uncompressed size of the snapshot at `index`.
    var stateBytes: Int { policy.lastStateBytes }

    // MARK: Saving

    mutating func applied(entryBytes: Int) { policy.applied(entryBytes: entryBytes) }

    /// See `Engine.wantSnapshot`.
    mutating func want(applied: UInt64, always: Bool) -> Bool {
        guard applied > index || always else { return false }
        isWanted = true
        return true
    }

    /// Returns whether to save the state now. If so, `saved` or `failed` must follow.
    mutating func begin(applied: UInt64, now: Int64) -> Bool {
        guard saving == nil, applied > 0,
            isWanted || (applied > index && policy.isDue && now >= retryAt)
        else { return false }
        (saving, isWanted) = ((applied, policy.begin()), false)
        return true
    }

    /// Returns false if that snapshot was not begun.
    mutating func saved(index: UInt64, stateBytes: Int) -> Bool {
        guard saving?.index == index else { return false }
        (saving, hasFailedReadBack) = (nil, false)
        self.index = max(self.index, index)
        policy.saved(stateBytes: stateBytes)
        return true
    }

    /// See `Engine.snapshotFailed`.
    mutating func failed(index: UInt64, isReadBack: Bool, now: Int64) {
        guard let saving, saving.index == index else { return }
        self.saving = nil
        policy.failed(saving.begun)
        retryAt = now + Self.retryInterval
        if isReadBack, !hasFailedReadBack { isWanted = true }
        hasFailedReadBack = isReadBack
    }

    // MARK: From a leader

    /// Raft has accepted a snapshot. It replaces one that was not installed yet.
    ///
    /// - Parameter repairsState: whether it replaces a damaged state.
    mutating func accept(_ snapshot: ReceivedSnapshot, repairsState: Bool) {
        accepted = (snapshot, repairsState || accepted?.repairsState == true)
    }

    /// Returns the accepted snapshot, which is the newest durable one from now on.
    mutating func install(
        _ metadata: SnapshotMetadata
    ) -> (snapshot: ReceivedSnapshot, repairsState: Bool) {
        guard let accepted = accepted.take(), accepted.snapshot.metadata == metadata else {
            preconditionFailure("Raft gets snapshots by `receive(_:with:)` only, one at a time")
        }
        index = metadata.index
        policy.restarted(stateBytes: accepted.snapshot.stateBytes)
        return accepted
    }
}
