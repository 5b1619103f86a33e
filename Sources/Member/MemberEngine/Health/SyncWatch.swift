/// Decides when the disk counts as stalled, and when a leader hands over for it.
///
/// It counts ticks and not time, so a paused process does not blame its disk.
struct SyncWatch {
    /// A shorter wait is no stall, whatever the election timeout. Working disks have such waits.
    private static let nanosecondsMin: Int64 = 1_000_000_000

    private let ticksMax: Int
    private var ticksWaited = 0
    private var ticksOutrun = 0

    init(electionTicks: Int, tickNanoseconds: Int64) {
        ticksMax = max(electionTicks, Int(Self.nanosecondsMin / max(1, tickNanoseconds)))
    }

    var isStalled: Bool { ticksWaited > ticksMax }

    /// Disks that stall together do not come back in the same moment, so one tick is no proof.
    var shouldHandOver: Bool { isStalled && ticksOutrun >= 2 }

    /// - Parameter isOutrun: see `Raft.isOutrunByQuorum`.
    mutating func tick(isWaiting: Bool, isOutrun: Bool) {
        ticksWaited = isWaiting ? ticksWaited + 1 : 0
        ticksOutrun = isStalled && isOutrun ? ticksOutrun + 1 : 0
    }

    mutating func synced() { (ticksWaited, ticksOutrun) = (0, 0) }
}
