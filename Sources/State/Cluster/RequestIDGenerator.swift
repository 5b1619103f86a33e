package import RaftModel

/// Generates request ids, which lead from a committed entry to the client that waits for it.
///
///     bits 63…48           47 … 8                        7 … 0
///     lowest 16 of the     lowest 40 of unix             counter, from 1;
///     member's id          milliseconds at the start     carries into the time
///
/// Ids of different members differ if the low 16 bits of the member ids do. A restarted member
/// begins after its earlier ids, unless it made more than 256 per millisecond on average. Source:
/// `reference/disk-format.md` §4.4.
package struct RequestIDGenerator: Sendable {
    private static let countMask: UInt64 = 1 << 48 - 1

    private let prefix: UInt64
    private var count: UInt64

    package init(member: MemberID, unixMilliseconds: UInt64) {
        prefix = member.rawValue << 48
        count = (unixMilliseconds << 8) & Self.countMask
    }

    /// Whether the id has this member's prefix, which another member shares only by chance.
    package func mayHaveMade(_ id: UInt64) -> Bool { id & ~Self.countMask == prefix }

    /// Returns the next id, which is never 0: that marks an entry without a waiting client.
    package mutating func next() -> UInt64 {
        count = (count + 1) & Self.countMask
        if prefix == 0, count == 0 { count = 1 }
        return prefix | count
    }
}
