import FoundationEssentials
import Glibc
import LoadGenerator
import Platform
import Synchronization

/// Latencies of puts to a kvd member while it writes a snapshot, and while it does not:
/// `Scripts/bench snapshot`.
struct SnapshotComparison: Sendable {
    var keyCount: Int
    var ratePerSecond: Int
    var load: Duration
    /// The number of snapshots to see.
    var snapshotCount: Int

    /// The p99s of short loads in microseconds.
    struct Outcome: Sendable {
        var withSnapshot: [Double] = []
        var without: [Double] = []

        var text: String {
            func line(_ kind: String, _ values: [Double]) -> String {
                let times = [Comparison.median(values), values.min() ?? 0, values.max() ?? 0]
                    .map(BenchReport.Latency.time(_:))
                return
                    "p99 of puts \(kind) a snapshot: median \(times[0]) of \(values.count) loads, "
                    + "\(times[1]) to \(times[2])"
            }
            let quiet = Comparison.median(without)
            let ratio = quiet > 0 ? Comparison.median(withSnapshot) / quiet : 0
            return [
                line("without", without), line("with", withSnapshot),
                "ratio \(decimals(ratio, 2))",
            ].joined(separator: "\n")
        }
    }

    /// What a thread has seen of a folder during a load.
    private final class FolderWatch: Sendable {
        let isOver = Atomic(false)
        let lookCount = Atomic(0)
        let hitCount = Atomic(0)
        let snapshot = Mutex("")

        /// Looks for a file that a snapshot is written to.
        func look(at folder: String) {
            while !isOver.load(ordering: .relaxed) {
                let files = try? FileManager.default.contentsOfDirectory(atPath: folder)
                lookCount.add(1, ordering: .relaxed)
                if let file = files?.first(where: { $0.hasSuffix(".tmp") }) {
                    hitCount.add(1, ordering: .relaxed)
                    snapshot.withLock { $0 = file }
                }
                usleep(50_000)
            }
        }
    }

    /// Loads one member again and again until it has written enough snapshots. A load counts as
    /// one with a snapshot if every look found one, and as one without if none did.
    func run(
        _ kvd: ServerProgram, on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> Outcome {
        let size = StoreSize(keys: keyCount)
        let cluster = try testbed.cluster(kvd, holding: size)
        let folder = cluster.members[0].dataDir + "/member/snap"
        var plan = size.puts(to: cluster.endpoints)
        plan.ratePerSecond = ratePerSecond
        plan.limit = .duration(load)
        plan.warmup = .milliseconds(200)
        var outcome = Outcome()
        var seen: Set<String> = []
        while seen.count < snapshotCount {
            plan.seed += 1
            let watch = FolderWatch()
            let looker = WorkerThread(named: "looker") { watch.look(at: folder) }
            defer {
                watch.isOver.store(true, ordering: .relaxed)
                looker.join()
            }
            let result = try testbed.load(plan)
            guard let p99 = BenchReport.Latency(result.recorder.allLatencies)?.p99 else { continue }
            let hits = watch.hitCount.load(ordering: .relaxed)
            if hits == 0 {
                outcome.without.append(p99)
            } else if hits == watch.lookCount.load(ordering: .relaxed) {
                outcome.withSnapshot.append(p99)
                seen.insert(watch.snapshot.withLock { $0 })
                report("snapshot \(seen.count): p99 \(BenchReport.Latency.time(p99))")
            }
        }
        return outcome
    }
}
