import MemberDriver
import Platform
import Storage
import StorageIO

/// The threads that write notes and snapshots, one job after the other.
final class SnapshotWorkers: Sendable {
    /// Loads and frees states. With a low priority, a busy machine would interrupt it for a second
    /// while it holds malloc's lock, and the engine would wait.
    let files = SerialWorker(named: "kvd-snapshot", .usual)
    /// Reads the log for followers. A quorum can wait for it, so it has the usual priority.
    let logReader = SerialWorker(named: "kvd-catch-up", .usual)
    /// Runs short jobs that cannot wait for a snapshot.
    let upkeep = SerialWorker(named: "kvd-upkeep", .usual)
    private let idle = SerialWorker(named: "kvd-idle", .idle)
    private let slow = SerialWorker(named: "kvd-slow", .background)

    /// Slow enough not to delay the log's syncs. It rests seven times as long as it works, because
    /// on two busy processors a snapshot without pauses slows writes down. A million keys take some
    /// seconds. See `SnapshotUrgency` for when it is faster.
    var pacing: SnapshotPacing {
        SnapshotPacing(
            .bytesPerSecond(64 << 20), restRatio: 7, idle: idle, upTo: .seconds(15), slow: slow)
    }

    /// Returns when the current job has ended. Drops the jobs that wait, except for notes.
    func stop() {
        logReader.stop()
        upkeep.stop()
        files.stop()
        idle.stop()
        slow.stop()
    }
}
