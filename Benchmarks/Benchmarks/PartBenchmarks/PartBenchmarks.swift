import Benchmark
import BenchmarkedParts

/// Measures the parts that handle every request. All figures are for one run of a part.
let benchmarks: @Sendable () -> Void = {
    let allocations = BenchmarkMetric.custom("Allocations")
    Benchmark.defaultConfiguration = .init(
        metrics: [.wallClock, allocations, .instructions], scalingFactor: .kilo,
        maxDuration: .seconds(1), maxIterations: 10_000)
    for part in BenchmarkedPart.all {
        Benchmark(part.name) { benchmark, run in
            let before = BenchmarkedPart.allocationCount
            run(benchmark.scaledIterations.count)
            benchmark.measurement(allocations, BenchmarkedPart.allocationCount - before)
        } setup: {
            part.prepare()
        }
    }
}
