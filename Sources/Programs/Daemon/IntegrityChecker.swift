import Logging
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO
import Synchronization

/// Reads all closed files of the data dir again at intervals (`--scrub-interval`), slowly. So
/// damage is found while the member still runs, and not at its next start.
///
/// A damaged snapshot is renamed and replaced by a new one of the current state. Damage in a closed
/// segment of the log is reported. A new snapshot then makes the damaged segment unnecessary.
final class IntegrityChecker: Sendable {
    struct Finding: Sendable {
        /// A new snapshot makes the damaged file unnecessary.
        var wantsSnapshot: Bool
    }

    private let directory: DataDirectory<PosixStorage>
    private let snapshots: SnapshotDirectory<PosixStorage>
    private let memory: @Sendable () -> MemoryCeiling
    private let worker = SerialWorker(named: "kvd-scrub", .background)
    private let isStopping = Atomic(false)
    private let isRunning = Atomic(false)
    private let log = Logger(label: "scrub")
    private let counted = Mutex(Statistics())

    /// Counted since the start.
    struct Statistics: Sendable {
        var roundCount: UInt64 = 0
        var readBytes: UInt64 = 0
        var damageCount: UInt64 = 0
        /// The end of the last complete round in Unix nanoseconds; 0 before it.
        var lastRoundAt: Int64 = 0
        var lastRoundDamageCount: UInt64 = 0
    }

    var statistics: Statistics { counted.withLock { $0 } }

    /// With the pause, about 16 MB a second.
    private static let pieceBytes = 1 << 20
    private static let pauseNanoseconds: Int64 = 60_000_000

    init(
        _ directory: DataDirectory<PosixStorage>, _ snapshots: SnapshotDirectory<PosixStorage>,
        within memory: @escaping @Sendable () -> MemoryCeiling
    ) {
        (self.directory, self.snapshots, self.memory) = (directory, snapshots, memory)
    }

    /// Begins a round on the checker's thread, unless one is running. `found` is called there for
    /// each damage.
    func run(_ found: @escaping @Sendable (Finding) -> Void) {
        guard !isRunning.exchange(true, ordering: .relaxed) else { return }
        worker.submit { [self] in
            defer { isRunning.store(false, ordering: .relaxed) }
            let started = MachineClock.monotonicNanoseconds
            var bytes = 0
            var damages = 0
            scrubSnapshots(&bytes) { finding in
                damages += 1
                found(finding)
            }
            scrubLog(&bytes) { finding in
                damages += 1
                found(finding)
            }
            guard !isStopping.load(ordering: .relaxed) else { return }
            let end = (bytes: UInt64(bytes), damages: UInt64(damages))
            counted.withLock { counted in
                counted.roundCount += 1
                counted.readBytes += end.bytes
                counted.damageCount += end.damages
                counted.lastRoundDamageCount = end.damages
                counted.lastRoundAt = WallClock.unixNanoseconds
            }
            let seconds = (MachineClock.monotonicNanoseconds - started) / 1_000_000_000
            log.info("checked \(bytes) bytes in \(seconds) s: \(damages) damaged files")
        }
    }

    func stop() {
        isStopping.store(true, ordering: .relaxed)
        worker.stop()
    }

    /// Pauses after each piece. Returns false if the member stops.
    private func pace(_ bytes: inout Int, _ count: Int) -> Bool {
        let before = bytes / Self.pieceBytes
        bytes += count
        for _ in before..<(bytes / Self.pieceBytes) {
            MachineClock.sleep(nanoseconds: Self.pauseNanoseconds)
        }
        return !isStopping.load(ordering: .relaxed)
    }

    private func scrubSnapshots(_ bytes: inout Int, _ found: (Finding) -> Void) {
        guard let names = try? snapshots.list() else { return }
        for (place, name) in names.enumerated() where name.format == .kvd {
            do throws(SnapshotError) {
                let reader = try snapshots.open(name)
                while let piece = try reader.next() {
                    guard pace(&bytes, piece.count) else { return }
                }
            } catch {
                guard error.isDamage else { continue }  // Purged meanwhile, or not readable now.
                log.error("\(error)")
                log.error("snapshot \(name) is set aside as \(name).broken")
                try? snapshots.markBroken(name)
                found(Finding(wantsSnapshot: place == 0))
            }
        }
    }

    private func scrubLog(_ bytes: inout Int, _ found: (Finding) -> Void) {
        var isGoingOn = true
        do throws(WALError) {
            let summary = try LogScan.run(
                directory.walPath, storage: directory.storage, within: memory()
            ) { record in
                isGoingOn = pace(&bytes, record.frameBytes)
                return isGoingOn
            }
            for damage in summary.damage where !summary.releases.contains(damage) {
                log.error(
                    """
                    \(damage). This member continues: its state is in memory, and a new snapshot \
                    makes the damaged part unnecessary
                    """)
                found(Finding(wantsSnapshot: true))
            }
        } catch {
            log.warning("the log could not be read again: \(error)")
        }
    }
}
