import Raft

/// Drops applied entries from memory, which is only a cache of the end of the log.
///
/// Every member keeps a few of them. A leader also keeps those that a follower lacks, within the
/// same limit of bytes. A follower that needs older entries gets them from the disk.
struct LogTrimmer {
    private let intervalBytes: Int
    private let catchUpEntries: Int
    private let cachedBytesMax: Int
    private var appliedBytes = 0

    init(_ configuration: EngineConfiguration) {
        (intervalBytes, catchUpEntries) = (configuration.trimLogBytes, configuration.catchUpEntries)
        cachedBytesMax = configuration.flow.cachedBytes
    }

    var isDue: Bool { appliedBytes >= intervalBytes }

    mutating func applied(entryBytes: Int) { appliedBytes += entryBytes }

    /// - Parameter isAlone: whether no other member could need entries.
    mutating func trim(_ raft: inout Raft, isAlone: Bool) {
        appliedBytes = 0
        let applied = raft.appliedIndex
        let unneeded = raft.compactionIndex(
            behind: min(raft.lowestMatchIndex ?? .max, applied),
            keepingEntries: isAlone ? 0 : catchUpEntries, bytes: .max)
        let excess = raft.compactionIndex(
            behind: applied, keepingEntries: .max, bytes: cachedBytesMax)
        let index = max(unneeded, excess)
        if index >= raft.firstIndex { raft.compact(through: index) }
    }
}
