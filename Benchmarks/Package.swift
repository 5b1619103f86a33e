// swift-tools-version: 6.2
import PackageDescription

/// Micro-benchmarks, in their own package to keep the main build small.
///
///     Scripts/bench micro
///
/// `PartBenchmarks` measures what handles every request: time and allocations. `StorageBenchmarks`
/// measures the disk. There each benchmark has a counterpart that measures the lower bound. Compare
/// the two within a run, because absolute times depend on the machine.
let package = Package(
    name: "kvd-benchmarks",
    dependencies: [
        .package(name: "kvd", path: ".."),
        // Its traits replace malloc, which `CAllocations` does already.
        .package(url: "https://github.com/ordo-one/benchmark.git", from: "1.38.0", traits: []),
    ],
    targets: [
        .systemLibrary(
            name: "CLZ4Bench", path: "Benchmarks/CLZ4Bench", pkgConfig: "liblz4",
            providers: [.apt(["liblz4-dev"])]),
        .executableTarget(
            name: "PartBenchmarks",
            dependencies: [
                .product(name: "BenchmarkedParts", package: "kvd"),
                .product(name: "Benchmark", package: "benchmark"),
            ],
            path: "Benchmarks/PartBenchmarks",
            plugins: [.plugin(name: "BenchmarkPlugin", package: "benchmark")]
        ),
        .executableTarget(
            name: "StorageBenchmarks",
            dependencies: [
                "CLZ4Bench",
                .product(name: "Storage", package: "kvd"),
                .product(name: "Raft", package: "kvd"),
                .product(name: "Benchmark", package: "benchmark"),
            ],
            path: "Benchmarks/StorageBenchmarks",
            plugins: [.plugin(name: "BenchmarkPlugin", package: "benchmark")]
        ),
    ]
)
