import RaftModel
import Storage
import StorageIO

/// The followers that this leader feeds from the log on disk.
///
/// The log and a snapshot are compared only when a feed begins, and not after a snapshot. A large
/// snapshot takes so long to send that the next one could always look cheaper than the log.
struct DiskFeeds<Disk: FileStorage> {
    private struct Feed {
        var cursor: LogCursor<Disk>
        /// Monotonic nanoseconds.
        var usedAt: Int64
    }

    /// A follower at the edge of the log in memory keeps its feed, and causes no new log line.
    private static var idleMax: Int64 { 10_000_000_000 }

    private var feeds: [MemberID: Feed] = [:]
    /// The index of the last snapshot that each follower was sent.
    private var snapshotIndices: [MemberID: UInt64] = [:]

    /// Returns nil if the member has no feed.
    func cursor(of member: MemberID) -> LogCursor<Disk>? { feeds[member]?.cursor }

    /// Whether the entries from `index` on continue a snapshot that the member was sent.
    func continuesSnapshot(_ member: MemberID, at index: UInt64) -> Bool {
        snapshotIndices[member] == index - 1
    }

    /// Returns whether this read began the feed.
    mutating func read(with cursor: LogCursor<Disk>, for member: MemberID, now: Int64) -> Bool {
        feeds.updateValue(Feed(cursor: cursor, usedAt: now), forKey: member) == nil
    }

    mutating func end(_ member: MemberID) { feeds[member] = nil }

    mutating func sentSnapshot(at index: UInt64, to member: MemberID) {
        (feeds[member], snapshotIndices[member]) = (nil, index)
    }

    mutating func tick(isLeader: Bool, now: Int64) {
        if !isLeader, !snapshotIndices.isEmpty { snapshotIndices = [:] }
        guard !feeds.isEmpty else { return }
        feeds = feeds.filter { isLeader && now - $0.value.usedAt < Self.idleMax }
    }
}
