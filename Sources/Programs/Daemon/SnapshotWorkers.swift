import MemberDriver
import Platform
import Storage
import StorageIO

/// The threads that write notes and snapshots, one job after the other.
final class SnapshotWorkers: Sendable {
    let files = SerialWorker(named: "kvd-snapshot", .background)
    /// Reads the log for followers. A quorum can wait for it, so it has the usual priority.
    let logReader = SerialWorker(named: "kvd-catch-up", .usual)
    /// Runs short jobs that cannot wait for a snapshot.
    let upkeep = SerialWorker(named: "kvd-upkeep", .usual)
    private let idle = SerialWorker(named: "kvd-idle", .idle)
    private let urgent = SerialWorker(named: "kvd-urgent", .usual)

    /// Slow enough not to delay the log's syncs. It rests seven times as long as it works, because
    /// on two busy processors a snapshot without pauses slows writes down. A million keys take some
    /// seconds. See `SnapshotUrgency` for when it is faster.
    var pacing: SnapshotPacing {
        SnapshotPacing(
            .bytesPerSecond(64 << 20), restRatio: 7, idle: idle, upTo: .seconds(15), urgent: urgent)
    }

    /// Returns when the current job has ended. Drops the jobs that wait, except for notes.
    func stop() {
        logReader.stop()
        upkeep.stop()
        files.stop()
        idle.stop()
        urgent.stop()
    }
}
