package import RaftModel

/// The limit on entries that cannot leave memory yet, `backlogBytesMax`.
///
///     leader     counts all entries that it has not applied. Its own proposals get half of the
///                limit, so that forwarded ones are not starved. At the limit those are buffered.
///     follower   counts the entries that wait for its own disk or state machine. At the limit it
///                ignores further entries, and the leader sends them again.
///
/// A follower does not count durable entries that are uncommitted, because their commitment can
/// depend on later entries. The leader's limit bounds them.
extension Raft {
    /// The size of the log in memory.
    package var logBytes: Int { log.bytes(from: log.firstIndex, through: log.lastIndex) }

    /// The size of the entries that are not applied, whether durable and committed or not.
    package var unappliedBytes: Int { log.bytes(from: appliedIndex + 1, through: log.lastIndex) }

    package var unappliedEntries: [Entry] { log.entries(after: appliedIndex) }

    /// The bytes that a leader's owner should propose at most now. Can be negative.
    package var proposalRoomBytes: Int { configuration.backlogBytesMax / 2 - unappliedBytes }

    /// Whether committed entries wait for a later `Ready`.
    package var hasEntriesToApply: Bool {
        min(commitIndex, durability.lastIndex) > handedOutIndex && !needsStateTransfer
            && !isReplacingState
    }

    var isLeaderBacklogged: Bool {
        role == .leader && unappliedBytes >= configuration.backlogBytesMax
    }

    /// Whether this follower has no room for the entries of `append`.
    func lacksRoom(for append: Message) -> Bool {
        guard !append.entries.isEmpty else { return false }
        guard !declinesEntries else { return true }
        let durable = durability.lastIndex
        var bytes = log.bytes(from: durable + 1, through: log.lastIndex)
        // A damaged state applies nothing, and its repair can depend on this member's
        // acknowledgement. It does not if the leader commits without this member.
        if !needsStateTransfer || append.commit > log.lastIndex {
            bytes += log.bytes(from: appliedIndex + 1, through: min(commitIndex, durable))
        }
        return bytes >= configuration.backlogBytesMax
    }
}
