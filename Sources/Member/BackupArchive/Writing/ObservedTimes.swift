/// The times at which a member saw entries committed. A log that is shared with etcd 3 has no SYNC
/// commands, so these are the only times of its archive.
package struct ObservedTimes: Sendable {
    private(set) var stamps: [TimeStamp] = []
    /// Monotonic nanoseconds.
    private var lastLookAt: Int64?
    private var trustedFrom = Int64.min

    private static let stampsMax = 16_384
    /// After a pause a member can take this long to learn what it has missed.
    private static let catchUp: Int64 = 2_000_000_000

    package init() {}

    /// Call several times a second while the member follows a leader.
    package mutating func observe(commitIndex index: UInt64, monotonic now: Int64, wall: Int64) {
        if let lastLookAt, now - lastLookAt > TimeSearch.tolerance {
            trustedFrom = now + Self.catchUp
        }
        lastLookAt = now
        guard now >= trustedFrom, wall > stamps.last?.time ?? 0 else { return }
        if stamps.dropLast().last?.index == index { stamps.removeLast() }
        if stamps.count >= Self.stampsMax {
            // A reader refuses the times between stamps that are too far apart.
            stamps = stride(from: 0, to: stamps.count, by: 2).map { stamps[$0] }
        }
        stamps.append(TimeStamp(index: index, time: wall))
    }

    /// Drops the stamps that the archive has.
    package mutating func forget(through archived: ArchivePoint) {
        stamps.removeFirst(
            stamps.prefix { $0.time <= archived.time && $0.index <= archived.index }.count)
    }
}
