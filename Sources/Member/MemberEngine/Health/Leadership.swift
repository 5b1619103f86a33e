package import RaftModel

/// The current leader and role, for `/v2/stats/self`.
package struct Leadership: Equatable, Sendable {
    package enum Role: Equatable, Sendable {
        case leader
        case follower
        case candidate
    }

    package var role = Role.follower
    package var leader = MemberID.none
    /// The start of this role, in monotonic nanoseconds.
    package var since: Int64
    /// The same time in Unix nanoseconds.
    package var sinceWall: Int64

    init(since: Int64, sinceWall: Int64) {
        self.since = since
        self.sinceWall = sinceWall
    }
}

/// Appends sent and received, changes of leader, and failures, since the start.
package struct PeerCounters: Equatable, Sendable {
    package private(set) var appendsReceived: UInt64 = 0
    package private(set) var appendsSent: UInt64 = 0
    package private(set) var receiving = AppendRate()
    package private(set) var sending = AppendRate()
    /// How often this member has followed a new leader.
    package internal(set) var leaderChanges: UInt64 = 0
    package internal(set) var diskStalls: UInt64 = 0
    /// Clients' writes of both APIs that ended without an answer of the store.
    package internal(set) var failedProposals: UInt64 = 0
    /// The entries that followers were sent from the log on disk, and their data.
    package private(set) var entriesFromDisk: UInt64 = 0
    package private(set) var bytesFromDisk: UInt64 = 0
    /// Reads for followers that found the log damaged.
    package internal(set) var failedLogReads: UInt64 = 0

    mutating func sentFromDisk(_ entries: ArraySlice<Entry>) {
        entriesFromDisk += UInt64(entries.count)
        for entry in entries { bytesFromDisk += UInt64(entry.data.count) }
    }

    mutating func received(_ append: Message, now: Int64) {
        appendsReceived += 1
        receiving.add(bytes: append.encodedSize, now: now)
    }

    mutating func sent(_ append: Message, now: Int64) {
        appendsSent += 1
        sending.add(bytes: append.encodedSize, now: now)
    }
}
