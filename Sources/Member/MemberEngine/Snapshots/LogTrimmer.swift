import Raft

/// Drops applied entries from memory without waiting for a snapshot. The log between two snapshots
/// is as large as the store, so keeping it would double a member's memory.
///
/// A leader keeps what any follower lacks. A follower that needs older entries, such as a new one,
/// gets a snapshot that is made for it. The log on the disk stays whole.
struct LogTrimmer {
    private static let catchUpBytes = 32 << 20
    /// The most that the log keeps for followers that are being sent a snapshot.
    private static let offeredBytesMax = 256 << 20

    /// See `Engine.offeredIndex`.
    var offeredIndex: UInt64?
    private let intervalBytes: Int
    private let catchUpEntries: Int
    private var appliedBytes = 0

    init(_ configuration: EngineConfiguration) {
        (intervalBytes, catchUpEntries) = (configuration.trimLogBytes, configuration.catchUpEntries)
    }

    var isDue: Bool { appliedBytes >= intervalBytes }

    mutating func applied(entryBytes: Int) { appliedBytes += entryBytes }

    /// - Parameter isAlone: whether no other member could need entries.
    mutating func trim(_ raft: inout Raft, isAlone: Bool) {
        appliedBytes = 0
        compact(&raft, behind: raft.lowestMatchIndex ?? .max, isAlone: isAlone)
    }

    /// Drops entries up to `limit`, except for those that followers may still need.
    func compact(_ raft: inout Raft, behind limit: UInt64, isAlone: Bool) {
        let newest = min(limit, raft.appliedIndex)
        var index = raft.compactionIndex(
            behind: newest, keepingEntries: isAlone ? 0 : catchUpEntries, bytes: Self.catchUpBytes)
        if let offeredIndex, offeredIndex < index {
            let least = raft.compactionIndex(
                behind: newest, keepingEntries: .max, bytes: Self.offeredBytesMax)
            index = max(offeredIndex, min(index, least))
        }
        guard index >= raft.firstIndex else { return }
        assert(index <= raft.appliedIndex, "entries stay until they are applied")
        raft.compact(through: index)
    }
}
