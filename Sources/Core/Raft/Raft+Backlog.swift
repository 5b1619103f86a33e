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

    /// A member that lacks no more than this takes it, so a lost message never leaves it behind.
    private static var smallLagBytes: Int { 64 << 10 }

    /// Returns the first entries of `append` that `catchUpBytesMax` admits, or nil for none.
    ///
    /// The limit applies only while a quorum has committed entries without this member. So a
    /// cluster whose members are all full can still elect a leader, delete and compact.
    mutating func entriesThatFit(of append: Message) -> [Entry]? {
        guard let last = append.entries.last else { return [] }
        hasDeclinedCatchUp = false
        guard catchUpBytesMax < .max, append.commit > log.lastIndex else {
            largestMissedEntryBytes = 0
            return append.entries
        }
        for entry in append.entries {
            largestMissedEntryBytes = max(largestMissedEntryBytes, entry.data.count)
        }
        guard !needsStateTransfer else { return append.entries }
        let missing = append.entries.lazy.filter { $0.index <= append.commit }
        if last.index >= append.commit,
            missing.reduce(0, { $0 + $1.data.count }) <= Self.smallLagBytes
        {
            return append.entries
        }
        var room = catchUpBytesMax - log.bytes(from: appliedIndex + 1, through: commitIndex)
        guard room > 0 else {
            hasDeclinedCatchUp = true
            return nil
        }
        return Array(
            append.entries.prefix { entry in
                defer { room -= entry.data.count }
                return room > 0
            })
    }

    /// Returns those that the log in memory has.
    package func committedEntries(after index: UInt64) -> [Entry] {
        log.entries(after: index).filter { $0.index <= commitIndex }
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
