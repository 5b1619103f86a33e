package import RaftModel

/// How the cluster's time relates to the members' wall clocks. Each SYNC command carries one, in
/// fields that etcd and kvds before 0.3 ignore and leave at 0:
///
///     time         the cluster's time, by which keys expire
///     expiration   the same moment as clients are told it: `time + offset`
///     since        `bound`
package struct WallStamp: Equatable, Sendable {
    /// Added to the cluster's time wherever it is shown, in nanoseconds. It is 0 unless wall clocks
    /// have jumped, or the cluster was down for an unknown time.
    package var offset: Int64
    /// Every quorum has a member whose wall clock showed this time or less, in Unix nanoseconds.
    /// nil if the leader knew too few clocks.
    package var bound: Int64?

    package init(offset: Int64, bound: Int64?) { (self.offset, self.bound) = (offset, bound) }

    /// Returns nil if the command has no stamp.
    package init?(_ sync: RequestView) {
        guard sync.method == .sync, sync.expiration != 0 else { return nil }
        let bound = sync.since == 0 ? nil : Int64(bitPattern: sync.since)
        self.init(offset: sync.expiration &- sync.time, bound: bound)
    }

    /// Adds the stamp to a command whose time is set.
    package func write(into sync: inout RequestView) {
        (sync.expiration, sync.since) = (sync.time &+ offset, UInt64(bitPattern: bound ?? 0))
    }
}
