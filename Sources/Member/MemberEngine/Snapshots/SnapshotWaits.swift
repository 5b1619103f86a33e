import Logging

/// Counts and logs the time in which writes wait for a snapshot: see `Snapshots.holdsWrites`.
///
/// Such writes go on in step with the snapshot, so they stop many times. The log has one line for
/// the first stop, and one for the sum when the snapshot has ended.
package struct SnapshotWaits {
    /// The time since this member's start in which at least one write waited.
    package private(set) var nanoseconds: Int64 = 0
    /// The snapshots that writes waited for.
    package private(set) var snapshotCount: UInt64 = 0
    /// The monotonic time of the last `observe`, if writes waited then.
    private var waitedAt: Int64?
    /// The value of `nanoseconds` at the first wait for the current snapshot.
    private var nanosecondsBefore: Int64?
    private let log: Logger

    init(_ configuration: EngineConfiguration) { log = configuration.serverLog }

    /// Must be called in each turn, before the next snapshot can begin.
    mutating func observe(_ snapshots: Snapshots, hasWrites: Bool, now: Int64) {
        if let waitedAt { nanoseconds += now - waitedAt }
        waitedAt = hasWrites && snapshots.holdsWrites ? now : nil
        if waitedAt != nil, nanosecondsBefore == nil { begin() }
        if let before = nanosecondsBefore, snapshots.debt == nil {
            end(after: nanoseconds - before)
        }
    }

    private mutating func begin() {
        nanosecondsBefore = nanoseconds
        snapshotCount += 1
        log.warning(
            """
            writes are slowed down until the snapshot is saved, because it does not keep up with \
            the log. A faster disk, more processor time or fewer writes avoid this
            """)
    }

    private mutating func end(after waited: Int64) {
        nanosecondsBefore = nil
        log.notice(
            "writes no longer wait for a snapshot; they waited \(waited / 1_000_000) ms in all")
    }
}
