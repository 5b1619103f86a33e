// swift-tools-version: 6.2
import PackageDescription

/// A service that uses `KVClient` beside swift-metrics and swift-configuration. kvd has a module
/// `Metrics`, too, which needs an alias here: see `docs/client.md`.
let package = Package(
    name: "Client",
    dependencies: [
        // `Scripts/prove consumers` makes this clone. SwiftPM is stricter with URLs than paths.
        .package(
            url: "file://\(Context.packageDirectory)/.build/kvd.git", branch: "consumed"),
        .package(url: "https://github.com/apple/swift-metrics.git", from: "2.0.0"),
        .package(url: "https://github.com/apple/swift-configuration.git", from: "1.0.0"),
    ],
    targets: [
        .executableTarget(
            name: "Client",
            dependencies: [
                .product(
                    name: "KVClient", package: "kvd", moduleAliases: ["Metrics": "KVDMetrics"]),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "Configuration", package: "swift-configuration"),
            ])
    ]
)
