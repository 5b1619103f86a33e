import FoundationEssentials
import Glibc
package import LoadGenerator
import Platform
import Synchronization

/// Latencies of puts to a kvd member while it writes a snapshot, and while it does not:
/// `Scripts/bench snapshot`.
package struct SnapshotComparison: Sendable {
    package var keyCount = 1_000_000
    package var ratePerSecond = 20_000
    package var load = Duration.seconds(2)
    /// The number of snapshots to see.
    package var snapshotCount = 7

    package init() {}

    /// The p99s of short loads in microseconds.
    package struct Outcome: Sendable {
        package var withSnapshot: [Double] = []
        package var without: [Double] = []

        package var text: String {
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
    package func run(
        _ kvd: ServerProgram, on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> Outcome {
        let cluster = try testbed.cluster(kvd)
        let folder = cluster.members[0].dataDir + "/member/snap"
        var plan = BenchPlan(.put, cluster.endpoints)
        plan.keyCount = keyCount
        plan.connectionCount = 64
        try testbed.preload(plan)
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
