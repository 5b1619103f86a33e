import Cluster
import Logging
import Raft
package import RaftModel
package import StateMachine

/// Snapshots: when one is made, how the log is compacted after it, and how a leader's snapshot is
/// installed.
///
///     pump ─▶ effects.snapshot: an image, made in O(1)   the owner writes it on another thread
///          ◀─ snapshotSaved: it is durable               the log in memory is compacted
///     pump ─▶ effects.snapshotsWanted                    the owner sends a saved one, or wants a
///          ◀─ snapshotMessage(_:to:)                     new one with `wantSnapshot()`
///     receive(_:with:) ◀─ a leader's snapshot file       returns false if Raft does not need it
///     pump ─▶ effects.persist with a snapshot            the state is replaced; the log must name
///                                                        the snapshot before the batch's entries
extension Engine {
    /// Makes an image to be saved, if a snapshot is due or was requested.
    func takeSnapshotIfDue() {
        guard snapshotUnderWay == nil, !raft.needsStateTransfer,
            state.appliedIndex > 0, state.appliedIndex > snapshotIndex || isSnapshotWanted
        else { return }
        guard isSnapshotWanted || (policy.isDue && now >= snapshotRetryAt) else { return }
        isSnapshotWanted = false
        snapshotUnderWay = (state.appliedIndex, policy.begin())
        effects.snapshot = state.image(confState: raft.confState)
    }

    /// Requests a snapshot of the current state. Returns false if the newest one is up to date,
    /// unless one is wanted `always`, because the newest file is damaged.
    @discardableResult
    package func wantSnapshot(always: Bool = false) -> Bool {
        guard state.appliedIndex > snapshotIndex || always else { return false }
        isSnapshotWanted = true
        return true
    }

    /// The image in the last `effects.snapshot` is durable.
    package func snapshotSaved(index: UInt64, stateBytes: Int) {
        guard let underWay = snapshotUnderWay, underWay.index == index else { return }
        snapshotUnderWay = nil
        hasFailedReadBack = false
        snapshotIndex = max(snapshotIndex, index)
        policy.saved(stateBytes: stateBytes)
        compactLog(behind: snapshotIndex)
        if raft.firstIndex > 1 { serverLog.info("compacted raft log at \(raft.firstIndex - 1)") }
    }

    /// The image could not be saved. Another one is tried after a while.
    ///
    /// - Parameter isReadBack: the file differed from the image when it was read back. The next
    ///   pump makes a new image, unless the previous one failed in the same way.
    package func snapshotFailed(index: UInt64, isReadBack: Bool = false) {
        guard let underWay = snapshotUnderWay, underWay.index == index else { return }
        snapshotUnderWay = nil
        policy.failed(underWay.begun)
        snapshotRetryAt = now + Self.snapshotRetryInterval
        if isReadBack, !hasFailedReadBack { isSnapshotWanted = true }
        hasFailedReadBack = isReadBack
    }

    private static var snapshotRetryInterval: Int64 { 30_000_000_000 }
    private static var catchUpBytes: Int { 32 << 20 }
    /// The most that the log keeps for followers that are being sent a snapshot.
    private static var offeredBytesMax: Int { 256 << 20 }

    /// Drops applied entries from memory without waiting for a snapshot. The log between two
    /// snapshots is as large as the store, so keeping it would double a member's memory.
    ///
    /// A leader keeps what any follower lacks. A follower that needs older entries, such as a new
    /// one, gets a snapshot that is made for it. The log on the disk stays whole.
    func trimLogIfDue() {
        guard untrimmedBytes >= configuration.trimLogBytes else { return }
        untrimmedBytes = 0
        compactLog(behind: raft.lowestMatchIndex ?? .max)
    }

    private func compactLog(behind limit: UInt64) {
        let isAlone = membership.listed.count < 2
        let newest = min(limit, raft.appliedIndex)
        var index = raft.compactionIndex(
            behind: newest, keepingEntries: isAlone ? 0 : configuration.catchUpEntries,
            bytes: Self.catchUpBytes)
        if let offeredIndex, offeredIndex < index {
            let least = raft.compactionIndex(
                behind: newest, keepingEntries: .max, bytes: Self.offeredBytesMax)
            index = max(offeredIndex, min(index, least))
        }
        guard index >= raft.firstIndex else { return }
        raft.compact(through: index)
    }

    // MARK: To a follower

    /// Returns the message that announces a snapshot to a follower, or nil if it needs none any
    /// more. The state is sent separately. Call `reportSnapshot` in any case.
    package func snapshotMessage(_ metadata: SnapshotMetadata, to member: MemberID) -> Message? {
        let isNewEnough = metadata.index >= raft.firstIndex - 1 || raft.owesState(to: member)
        guard isNewEnough, metadata.index <= raft.appliedIndex else { return nil }
        return raft.sendSnapshot(Snapshot(metadata: metadata), to: member)
    }

    // MARK: From a leader

    /// The leader whose snapshot has arrived but is not a durable file yet, or `.none`. Its other
    /// messages go to `receive` as usual, so that this member goes on following it.
    package var snapshotSender: MemberID {
        get { raft.snapshotSender }
        set { raft.snapshotSender = newValue }
    }

    /// Takes a leader's snapshot, which must be a durable file, and the message that announces it.
    /// Returns whether Raft accepted it. The next pump then installs it.
    package func receive(_ snapshot: ReceivedSnapshot, with message: Message) -> Bool {
        let wasVoid = raft.needsStateTransfer
        noteSender(of: message)
        raft.step(message)
        guard raft.snapshotToInstall == snapshot.metadata else { return false }
        snapshotToInstall = snapshot
        replacesVoidState = replacesVoidState || wasVoid
        return true
    }

    /// Replaces the state by the accepted snapshot. Watchers get the events that they missed, if
    /// the snapshot's history has them.
    func install(_ metadata: SnapshotMetadata) {
        guard let snapshot = snapshotToInstall.take(), snapshot.metadata == metadata else {
            preconditionFailure("Raft gets snapshots by `receive(_:with:)` only, one at a time")
        }
        let (before, image) = (state.appliedIndex, snapshot.image)
        state.restore(
            image, monotonic: now, isContinuation: !replacesVoidState)
        replacesVoidState = false
        state.moveChanges(into: &effects.changes)
        snapshotIndex = image.index
        policy.restarted(stateBytes: snapshot.stateBytes)
        hashes.removeAll()
        // The snapshot can contain them, so they must not be proposed again.
        sent = SentCommands()
        effects.peersChanged = true
        noteMembership()
        serverLog.notice(
            """
            the state is now that of the leader's snapshot at index \(image.index), term \
            \(image.term), with \(image.nodeCount) keys; it was at index \(before)
            """)
    }
}

/// A leader's snapshot: a durable file, and the state that was read from it.
package struct ReceivedSnapshot: Sendable {
    /// As in the leader's message.
    package var metadata: SnapshotMetadata
    package var image: StateImage
    /// Uncompressed.
    package var stateBytes: Int

    package init(metadata: SnapshotMetadata, image: StateImage, stateBytes: Int) {
        (self.metadata, self.image, self.stateBytes) = (metadata, image, stateBytes)
    }
}
