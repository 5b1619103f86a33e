import RaftModel
import StateMachine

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
    /// The log must not take the space of the next attempt meanwhile.
    private static let urgentRetryInterval: Int64 = 1_000_000_000

    /// The index of the newest durable snapshot, or 0.
    private(set) var index: UInt64
    private var policy = SnapshotPolicy()
    private var saving: (index: UInt64, begun: SnapshotPolicy.Begun, isOwed: Bool)?
    /// The share of the snapshot that is saved, from 0 to 1.
    var progress = 0.0
    private var isWanted = false
    /// The newest file may be lost, so failures do not end the attempts.
    private var isOwed = false
    /// The last attempt has failed.
    private var hasFailed = false
    /// The last failure, in monotonic nanoseconds.
    private var failedAt: Int64?
    /// The last snapshot differed from the state when it was read back.
    private var hasFailedReadBack = false
    private var accepted: (snapshot: ReceivedSnapshot, repairsState: Bool)?

    /// - Parameters:
    ///   - stateBytes: the uncompressed size of the snapshot at `index`.
    ///   - replayed: the entries after it that the start has applied.
    init(
        _ configuration: EngineConfiguration, index: UInt64, stateBytes: Int,
        replayed: ReplayedLog? = nil
    ) {
        self.index = index
        policy.slackBytes = configuration.snapshotSlackBytes
        policy.entriesMin = configuration.snapshotEntryCount
        policy.logBytesMax = configuration.snapshotLogBytes
        if let replayed { policy.applied(replayed) }
        policy.saved(stateBytes: stateBytes, keyBytes: replayed?.snapshotKeyBytes ?? 0)
    }

    /// The uncompressed size of the snapshot at `index`.
    var stateBytes: Int { policy.lastStateBytes }

    func hasShrunk(to keyBytes: Int) -> Bool {
        policy.isMuchLess(keyBytes, than: policy.lastKeyBytes)
    }

    // MARK: Space

    /// The log after the snapshot at `index`.
    var unsavedLogBytes: Int { policy.logBytes + (saving?.begun.logBytes ?? 0) }

    /// The second half of `progress` is the reading back.
    var writtenShare: Double { saving == nil ? 0 : min(1, 2 * progress) }

    mutating func measured(roomBytes: Int?, snapshotBytes: Int) {
        policy.measured(roomBytes: roomBytes, snapshotBytes: snapshotBytes)
    }

    // MARK: Saving

    mutating func applied(entryBytes: Int) { policy.applied(entryBytes: entryBytes) }

    /// See `Engine.wantSnapshot`.
    mutating func want(applied: UInt64, always: Bool) -> Bool {
        guard applied > index || always else { return false }
        (isWanted, isOwed) = (true, isOwed || always)
        return true
    }

    /// Returns whether to save the state now. If so, `saved` or `failed` must follow.
    mutating func begin(applied: UInt64, keyBytes: Int = 0, now: Int64) -> Bool {
        policy.keyBytes = keyBytes
        guard saving == nil, applied > 0,
            isWanted || ((isOwed || (applied > index && policy.isDue)) && mayRetry(now: now))
        else { return false }
        saving = (applied, policy.begin(), isOwed)
        (isWanted, isOwed, progress) = (false, false, 0)
        return true
    }

    func isPausedByFailure(now: Int64) -> Bool { hasFailed && !mayRetry(now: now) }

    private func mayRetry(now: Int64) -> Bool {
        let pause = policy.isRunningOutOfSpace ? Self.urgentRetryInterval : Self.retryInterval
        return failedAt.map { now >= $0 + pause } ?? true
    }

    /// See `SnapshotPolicy.debt`. nil unless a snapshot is being saved.
    var debt: Double? { saving.map { policy.debt(since: $0.begun) } }

    /// Whether writes must wait for the snapshot. They get half of the room at once, and the rest
    /// in step with its progress, so that they slow down and never stop for long. A tenth is left
    /// for entries that are proposed but not applied yet.
    var holdsWrites: Bool { debt.map { $0 > 0.5 + 0.4 * progress } ?? false }

    /// Returns false if that snapshot was not begun.
    mutating func saved(index: UInt64, stateBytes: Int) -> Bool {
        guard let (begunIndex, begun, _) = saving, begunIndex == index else { return false }
        (saving, hasFailed, hasFailedReadBack) = (nil, false, false)
        // A leader's snapshot may have overtaken this one.
        guard index >= self.index else { return true }
        self.index = index
        policy.saved(stateBytes: stateBytes, keyBytes: begun.keyBytes)
        return true
    }

    /// See `Engine.snapshotFailed`.
    mutating func failed(index: UInt64, isReadBack: Bool, now: Int64) {
        guard let saving, saving.index == index else { return }
        self.saving = nil
        policy.failed(saving.begun)
        (failedAt, hasFailed, isOwed) = (now, true, isOwed || saving.isOwed)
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
        policy.restarted(
            stateBytes: accepted.snapshot.stateBytes, keyBytes: accepted.snapshot.image.keyBytes)
        return accepted
    }
}
