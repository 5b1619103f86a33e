// swift-tools-version: 6.2
import PackageDescription

/// A target imports only targets of a lower row, and declares each one it imports.
///
///     kvd   kvctl   kvd-dump   kvd-bench   kvd-sim   kvd-fuzz     programs of a few lines
///     Daemon   KVCommands                      the server; what kvctl and etcdctl do
///     Proxy   Discovery   Fuzzing              --proxy; how new members meet; fuzz targets
///     ClientAPI   Transport   Simulation       the client port; the peer port; whole clusters
///     Node   DataDirTools                      a running member; data dirs
///     KVServer   StateRecovery                 the engine: persist, send, apply; a member's start
///     StateMachine   TLS   ServerSettings      what entries add up to; certificates; flags
///     Auth   HTTPServer                        users, roles and their rights; safe requests
///     Cluster   KVClient   BenchCore           members, ids, versions; client; load generator
///     Raft   Storage   KeyStore   TextFormats  consensus; log and snapshots; keys; JSON and dates
///     RaftModel   StorageIO   Logs   Metrics   values and their bytes; access to the disk
///     ProtoWire   Platform   Linearizability   varints; threads and clocks; a checker
///     CKvd   CLZ4   CCrypt   COpenSSL          C
///     CRevocationList                          C
///     WebPage                                  the files of /ui/
let features = ["ExistentialAny", "InternalImportsByDefault", "MemberImportVisibility"]
let strict: [SwiftSetting] =
    features.map { .enableUpcomingFeature($0) } + [.treatAllWarnings(as: .error)]

func outside(_ name: String, _ package: String) -> Target.Dependency {
    .product(name: name, package: package)
}
let nioCore = outside("NIOCore", "swift-nio")
let nioPosix = outside("NIOPosix", "swift-nio")
let nioHTTP = outside("NIOHTTP1", "swift-nio")
let nioEmbedded = outside("NIOEmbedded", "swift-nio")
let nioTLS = outside("NIOTLS", "swift-nio")
let nioSSL = outside("NIOSSL", "swift-nio-ssl")
let httpClient = outside("AsyncHTTPClient", "async-http-client")
let log = outside("Logging", "swift-log")
let arguments = outside("ArgumentParser", "swift-argument-parser")
let deque = outside("DequeModule", "swift-collections")
let histogram = outside("Histogram", "hdrhistogram-swift")

func module(_ name: String, _ below: [Target.Dependency] = []) -> Target {
    .target(name: name, dependencies: below, swiftSettings: strict)
}
func program(_ name: String, _ below: [Target.Dependency]) -> Target {
    .executableTarget(name: name, dependencies: below, swiftSettings: strict)
}
func tests(_ name: String, _ below: [Target.Dependency]) -> Target {
    .testTarget(name: name, dependencies: below, swiftSettings: strict)
}
/// Code that several test targets share.
func support(_ name: String, _ below: [Target.Dependency] = []) -> Target {
    .target(name: name, dependencies: below, path: "Tests/\(name)", swiftSettings: strict)
}
func supportProgram(_ name: String, _ below: [Target.Dependency]) -> Target {
    .executableTarget(
        name: name, dependencies: below, path: "Tests/\(name)", swiftSettings: strict)
}

let package = Package(
    name: "kvd",
    products: [
        .executable(name: "kvd", targets: ["kvd"]),
        .executable(name: "kvctl", targets: ["kvctl"]),
        .executable(name: "kvd-dump", targets: ["kvd-dump"]),
        .executable(name: "kvd-bench", targets: ["kvd-bench"]),
        .executable(name: "kvd-sim", targets: ["kvd-sim"]),
        .library(name: "KVClient", targets: ["KVClient"]),
        .library(name: "Raft", targets: ["Raft", "RaftModel"]),
        .library(name: "Storage", targets: ["Storage", "StorageIO", "RaftModel", "Metrics"]),
        // For the package `Benchmarks` only.
        .library(name: "BenchmarkedParts", targets: ["BenchmarkedParts"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio.git", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-argument-parser.git", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-log.git", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-collections.git", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl.git", from: "2.37.0"),
        .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.37.0"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift.git", from: "0.2.0"),
        .package(url: "https://github.com/apple/swift-protobuf.git", from: "1.39.0"),
    ],
    targets: [
        .target(name: "CKvd"),
        .target(name: "COpenSSL", linkerSettings: [.linkedLibrary("crypto")]),
        .target(name: "CRevocationList", linkerSettings: [.linkedLibrary("crypto")]),
        .target(name: "CAllocations"),
        .systemLibrary(name: "CEpoll", path: "Sources/BenchCore/CEpoll"),
        .systemLibrary(name: "CLZ4", pkgConfig: "liblz4", providers: [.apt(["liblz4-dev"])]),
        .systemLibrary(
            name: "CCrypt", pkgConfig: "libcrypt", providers: [.apt(["libcrypt-dev"])]),

        module("ProtoWire"),
        module("RaftModel", ["ProtoWire"]),
        module("Raft", ["RaftModel", deque]),
        module("Platform", ["CKvd"]),
        module("StorageIO", ["CKvd", "Platform"]),
        module("Metrics"),
        module(
            "Storage",
            ["CKvd", "CLZ4", "Metrics", "Platform", "ProtoWire", "RaftModel", "StorageIO"]),
        module("KeyStore", ["CKvd"]),
        module("Logs", [log]),
        module("TextFormats", ["Platform"]),
        module("Cluster", ["COpenSSL", "RaftModel", "TextFormats"]),
        module("Auth", ["CCrypt", "COpenSSL", "Cluster", "KeyStore", "RaftModel", "TextFormats"]),
        module("StateMachine", ["Cluster", "KeyStore", "ProtoWire", "RaftModel", "TextFormats"]),
        module(
            "StateRecovery",
            [
                "Cluster", "KeyStore", "Platform", "RaftModel", "StateMachine", "Storage",
                "StorageIO", log,
            ]),
        module(
            "DataDirTools",
            [
                "Cluster", "KeyStore", "Platform", "ProtoWire", "RaftModel", "StateMachine",
                "StateRecovery", "Storage", "StorageIO", "TextFormats",
            ]),
        module(
            "TLS",
            [
                "COpenSSL", "CRevocationList", "Cluster", "HTTPServer", "Logs", "StorageIO",
                "TextFormats", log, nioCore, nioPosix, nioSSL, nioTLS,
            ]),
        module("ServerSettings", ["Cluster", "Platform", "TextFormats", "WebPage", arguments]),
        module(
            "KVServer",
            ["Cluster", "KeyStore", "Platform", "Raft", "RaftModel", "StateMachine", deque, log]),
        module(
            "Node",
            [
                "Cluster", "KVServer", "KeyStore", "Platform", "Raft", "RaftModel", "StateMachine",
                "StateRecovery", "Storage", "StorageIO", log,
            ]),
        module(
            "Transport",
            [
                "Cluster", "HTTPServer", "Logs", "Metrics", "Platform", "ProtoWire", "RaftModel",
                "TextFormats", log, nioCore, nioHTTP, nioPosix,
            ]),
        module("HTTPServer", ["Cluster", "Platform", "TextFormats", nioCore, nioHTTP]),
        .target(name: "WebPage", resources: [.embedInCode("page")], swiftSettings: strict),
        module(
            "ClientAPI",
            [
                "Auth", "Cluster", "HTTPServer", "KVServer", "KeyStore", "Logs", "Metrics",
                "Platform", "Raft", "RaftModel", "TextFormats", "WebPage", log, nioCore, nioHTTP,
                nioPosix,
            ]),
        module(
            "Discovery",
            [
                "ClientAPI", "Cluster", "KVServer", "KeyStore", "Logs", "Platform", "RaftModel",
                "TextFormats", "Transport", log, nioCore, nioPosix,
            ]),
        module(
            "Proxy",
            [
                "ClientAPI", "Cluster", "HTTPServer", "Logs", "Metrics", "Platform", "RaftModel",
                "Storage", "StorageIO", "TextFormats", "Transport", log, nioCore, nioHTTP, nioPosix,
            ]),
        module(
            "Daemon",
            [
                "ClientAPI", "Cluster", "DataDirTools", "Discovery", "HTTPServer", "KVServer",
                "KeyStore", "Logs", "Metrics", "Node", "Platform", "Proxy", "RaftModel",
                "ServerSettings",
                "StateMachine", "StateRecovery", "Storage", "StorageIO", "TLS", "TextFormats",
                "Transport", log, nioCore, nioPosix,
            ]),
        // Does not use `Metrics`, but packages can alias only modules that a product depends on.
        module("KVClient", ["Metrics", httpClient, nioCore, nioHTTP, nioPosix, nioSSL]),
        module(
            "KVCommands",
            [
                "Cluster", "DataDirTools", "KVClient", "ProtoWire", "RaftModel", "ServerSettings",
                "Storage", "StorageIO", "TextFormats", arguments,
            ]),
        module("Linearizability"),
        module(
            "Simulation",
            [
                "Cluster", "KVServer", "KeyStore", "Linearizability", "Node", "Platform", "Raft",
                "RaftModel", "StateMachine", "StateRecovery", "Storage", "StorageIO", log,
            ]),
        module("BenchCore", ["CEpoll", "Platform", histogram]),
        .target(
            name: "BenchmarkedParts",
            dependencies: [
                "CAllocations", "ClientAPI", "HTTPServer", "KeyStore", "ProtoWire", "Raft",
                "RaftModel", nioCore, nioEmbedded, nioHTTP,
            ], path: "Benchmarks/Parts", swiftSettings: strict),
        module(
            "Fuzzing",
            [
                "Auth", "ClientAPI", "Cluster", "DataDirTools", "Discovery", "KeyStore", "Platform",
                "ProtoWire", "Raft", "RaftModel", "ServerSettings", "StateMachine", "StateRecovery",
                "Storage", "StorageIO", "TextFormats", "Transport", nioCore, nioEmbedded,
            ]),
        program("kvd", ["Daemon"]),
        program("kvctl", ["KVCommands"]),
        program("kvd-sim", ["Platform", "Simulation", arguments]),
        program("kvd-dump", ["DataDirTools", "StorageIO", arguments]),
        program("kvd-bench", ["BenchCore", arguments]),
        program("kvd-fuzz", ["CAllocations", "Fuzzing", "Platform", "StorageIO", arguments]),

        support("SchemaSupport", [outside("SwiftProtobuf", "swift-protobuf")]),
        support("GoldenSupport", ["Cluster", "TextFormats"]),
        support("FixtureSupport"),
        support("ProcessSupport"),
        support("CertificateSupport"),
        support("Chaos", ["Linearizability", "Platform", "ProcessSupport", "StorageIO"]),
        support(
            "Abuse", ["BenchCore", "FixtureSupport", "Platform", "ProcessSupport", "RaftModel"]),
        support("Soak", ["Platform", "ProcessSupport", "StorageIO"]),
        supportProgram("kvd-chaos", ["Chaos", "ProcessSupport", arguments]),
        supportProgram("kvd-abuse", ["Abuse", "ProcessSupport", arguments]),
        supportProgram("kvd-soak", ["ProcessSupport", "Soak", arguments]),

        tests("AbuseTests", ["Abuse", "ProcessSupport", "kvd"]),
        tests("AuthTests", ["Auth", "KeyStore", "RaftModel", "StateMachine"]),
        tests("BenchCoreTests", ["BenchCore", "Platform", histogram]),
        tests(
            "ChaosTests",
            [
                "Chaos", "Linearizability", "Platform", "ProcessSupport", "StorageIO", "kvd",
                "kvd-chaos",
            ]),
        tests(
            "ClientAPITests",
            [
                "ClientAPI", "Cluster", "FixtureSupport", "GoldenSupport", "HTTPServer", "KVServer",
                "KeyStore", "Linearizability", "Logs", "Metrics", "ProcessSupport", "Raft",
                "RaftModel", "TextFormats", "WebPage", log, nioCore, nioEmbedded, nioHTTP, nioPosix,
            ]),
        tests("ClusterTests", ["Cluster", "Platform", "RaftModel", "TextFormats"]),
        tests(
            "DataDirToolsTests",
            [
                "Cluster", "DataDirTools", "FixtureSupport", "KeyStore", "Platform", "RaftModel",
                "StateMachine", "StateRecovery", "Storage", "StorageIO", log,
            ]),
        tests(
            "DifferentialTests",
            ["GoldenSupport", "Platform", "ProcessSupport", "StorageIO", "kvd"]),
        tests(
            "DiscoveryTests",
            ["Cluster", "Discovery", "ProcessSupport", "RaftModel", nioCore, nioHTTP, nioPosix]),
        tests(
            "EndToEndTests",
            [
                "CertificateSupport", "Chaos", "ClientAPI", "GoldenSupport", "Platform",
                "ProcessSupport", "RaftModel", "Storage", "StorageIO", "kvd", "kvd-dump", nioCore,
                nioEmbedded, nioSSL,
            ]),
        tests(
            "FuzzingTests",
            ["FixtureSupport", "Fuzzing", "ProcessSupport", "StorageIO", "kvd-fuzz"]),
        tests(
            "KVClientTests",
            ["CertificateSupport", "KVClient", "Platform", "ProcessSupport", "kvd"]),
        tests(
            "KVCommandsTests",
            [
                "GoldenSupport", "KVClient", "KVCommands", "Platform", "ProcessSupport", "kvd",
                "kvctl",
            ]),
        tests(
            "KVServerTests",
            [
                "Cluster", "KVServer", "KeyStore", "Node", "Platform", "ProtoWire", "Raft",
                "RaftModel", "StateMachine", "StateRecovery", "Storage", "StorageIO",
            ]),
        tests("KeyStoreTests", ["KeyStore", "Platform"]),
        tests("LogsTests", ["Logs", log]),
        tests("MetricsTests", ["Metrics"]),
        tests("PackagingTests", ["ProcessSupport", "ServerSettings", "TextFormats"]),
        tests("ProtoWireTests", ["ProtoWire"]),
        tests(
            "ProxyTests",
            [
                "Cluster", "HTTPServer", "ProcessSupport", "Proxy", "RaftModel", "Storage",
                "StorageIO", nioCore, nioHTTP, nioPosix,
            ]),
        tests(
            "RaftModelTests",
            [
                "Platform", "ProtoWire", "RaftModel", "SchemaSupport",
                outside("SwiftProtobuf", "swift-protobuf"),
            ]),
        tests("RaftTests", ["FixtureSupport", "Platform", "Raft", "RaftModel", "Simulation"]),
        tests("ServerSettingsTests", ["Cluster", "ServerSettings"]),
        tests(
            "SimulationTests",
            [
                "FixtureSupport", "Linearizability", "Platform", "ProcessSupport", "Simulation",
                "kvd-sim",
            ]),
        tests("SoakTests", ["ProcessSupport", "Soak", "kvd"]),
        tests(
            "StateMachineTests",
            [
                "Cluster", "FixtureSupport", "KeyStore", "Platform", "RaftModel", "StateMachine",
                "Storage", "StorageIO", "TextFormats",
            ]),
        tests(
            "StateRecoveryTests",
            [
                "Cluster", "KeyStore", "Platform", "RaftModel", "StateMachine", "StateRecovery",
                "Storage", "StorageIO", log,
            ]),
        tests("StorageIOTests", ["CKvd", "FixtureSupport", "Platform", "StorageIO"]),
        tests(
            "StorageTests",
            [
                "FixtureSupport", "Metrics", "Platform", "ProcessSupport", "ProtoWire", "RaftModel",
                "Storage", "StorageIO",
            ]),
        tests(
            "TLSTests",
            [
                "CertificateSupport", "Cluster", "FixtureSupport", "Logs", "ProcessSupport", "TLS",
                "Transport", log, nioCore, nioHTTP, nioPosix, nioSSL,
            ]),
        tests("TextFormatsTests", ["Platform", "TextFormats"]),
        tests(
            "TransportTests",
            [
                "CertificateSupport", "Cluster", "FixtureSupport", "Platform", "ProcessSupport",
                "ProtoWire", "RaftModel", "TLS", "Transport", log, nioCore, nioHTTP, nioPosix,
            ]),
        .testTarget(
            name: "DocsTests",
            dependencies: ["ProcessSupport", "ServerSettings", "kvd", "kvd-dump"],
            exclude: ["session.sh"], swiftSettings: strict),
    ]
)
