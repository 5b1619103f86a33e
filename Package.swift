// swift-tools-version: 6.2
import PackageDescription

/// Each row is a folder of `Sources`. A target imports only from its own row and the rows below,
/// and declares each target that it imports. `docs/architecture.md` has the picture.
///
///     Programs   kvd, kvctl and kvd-dump, and what they are made of
///     Client     the Swift client
///     API        what clients ask for: the v2 API, monitoring, the proxy, discovery, the page
///     Network    the client port, the peer port, HTTP, gRPC, TLS
///     Member     the engine, its driver, and a start from a data dir
///     State      what the log's entries add up to: members, keys, users
///     Core       consensus, the log and snapshots
///     Base       threads, clocks, encodings, C
///
/// No program that ships needs the other folders: `Tests/Harness` starts servers and calls them,
/// `Tests/Proof` has simulator, fuzzer, chaos, abuse and soak, and `Benchmarks/Suite` the load.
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
let protobuf = outside("SwiftProtobuf", "swift-protobuf")

func folderName(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }

func module(_ path: String, _ below: [Target.Dependency] = [], name: String? = nil) -> Target {
    .target(name: name ?? folderName(path), dependencies: below, path: path, swiftSettings: strict)
}
func program(_ path: String, _ below: [Target.Dependency]) -> Target {
    .executableTarget(
        name: folderName(path), dependencies: below, path: path, swiftSettings: strict)
}
func tests(_ name: String, _ below: [Target.Dependency], exclude: [String] = []) -> Target {
    .testTarget(name: name, dependencies: below, exclude: exclude, swiftSettings: strict)
}
func cModule(_ path: String, linking libraries: [String] = []) -> Target {
    .target(
        name: folderName(path), path: path, linkerSettings: libraries.map { .linkedLibrary($0) })
}
func systemLibrary(_ path: String, pkgConfig: String, apt: String? = nil) -> Target {
    .systemLibrary(
        name: folderName(path), path: path, pkgConfig: pkgConfig,
        providers: [.apt([apt ?? "\(pkgConfig)-dev"])])
}

let otherTargets: [Target] = [
    cModule("Sources/Base/CAllocations"),
    cModule("Sources/Base/CCertificateChain", linking: ["crypto"]),
    cModule("Sources/Base/CGzip", linking: ["z"]),
    cModule("Sources/Base/CKvd"),
    cModule("Sources/Base/COpenSSL", linking: ["crypto"]),
    cModule("Sources/Base/CRevocationList", linking: ["crypto"]),
    cModule("Sources/Base/CSHA256", linking: ["crypto"]),
    cModule("Sources/Base/CWebToken", linking: ["crypto"]),
    systemLibrary("Sources/Base/CCrypt", pkgConfig: "libcrypt"),
    systemLibrary("Sources/Base/CLZ4", pkgConfig: "liblz4"),
    systemLibrary("Sources/Base/CNghttp2", pkgConfig: "libnghttp2"),
    systemLibrary("Sources/Base/CYAML", pkgConfig: "yaml-0.1", apt: "libyaml-dev"),
    .systemLibrary(name: "CEpoll", path: "Benchmarks/Suite/LoadGenerator/CEpoll"),
    .target(
        name: "WebPage", path: "Sources/API/WebPage", resources: [.embedInCode("page")],
        swiftSettings: strict),
]

let swiftTargets: [Target] = [
    module("Sources/Base/Addresses", ["TextFormats"]),
    module("Sources/Base/DNSWire", ["TextFormats"]),
    module("Sources/Base/LogOutput", ["CGzip", "Platform", "TextFormats", log]),
    module("Sources/Base/Metrics"),
    module("Sources/Base/Platform", ["CKvd"]),
    module("Sources/Base/ProtoWire"),
    module("Sources/Base/TextFormats", ["Platform"]),

    module("Sources/Core/Raft", ["RaftModel", deque]),
    module("Sources/Core/RaftModel", ["ProtoWire"]),
    module(
        "Sources/Core/Storage",
        ["CKvd", "CLZ4", "Metrics", "Platform", "ProtoWire", "RaftModel", "StorageIO"]),
    module("Sources/Core/StorageIO", ["CKvd", "Platform"]),

    module("Sources/State/Cluster", ["Addresses", "COpenSSL", "RaftModel", "TextFormats"]),
    module(
        "Sources/State/EtcdFiles",
        [
            "CSHA256", "Cluster", "ProtoWire", "RaftModel", "StateMachine", "StorageIO",
            "TextFormats", "V2Store", "V3Auth", "V3Model", "V3Store",
        ]),
    module("Sources/State/Passwords", ["CCrypt", "COpenSSL"]),
    module(
        "Sources/State/StateMachine",
        [
            "Cluster", "Platform", "ProtoWire", "RaftModel", "V2Store", "V3Auth", "V3Model",
            "V3Store",
        ]),
    module("Sources/State/V2Auth", ["RaftModel", "TextFormats", "V2Store"]),
    module("Sources/State/V2Store", ["CKvd"]),
    module("Sources/State/V3Auth", ["Passwords", "V3Model"]),
    module("Sources/State/V3JSON", ["ProtoWire", "TextFormats", "V3Model"]),
    module("Sources/State/V3Model", ["ProtoWire"]),
    module("Sources/State/V3Store", ["CKvd", "V3Model"]),

    module(
        "Sources/Member/MemberDriver",
        [
            "Cluster", "EtcdFiles", "MemberEngine", "Platform", "Raft", "RaftModel", "StateMachine",
            "StateRecovery", "Storage", "StorageIO", log,
        ]),
    module(
        "Sources/Member/MemberEngine",
        ["Cluster", "Platform", "Raft", "RaftModel", "StateMachine", "V3Model", deque, log]),
    module(
        "Sources/Member/StateRecovery",
        [
            "Cluster", "EtcdFiles", "Platform", "RaftModel", "StateMachine", "Storage", "StorageIO",
            "V3Auth", "V3Store", log,
        ]),

    module("Sources/Network/CertificateRules", [nioSSL]),
    module(
        "Sources/Network/ClientPort",
        [
            "Cluster", "HTTPServer", "MemberEngine", "Platform", "RaftModel", "StateMachine", log,
            nioCore,
        ]),
    module(
        "Sources/Network/GRPCServer",
        [
            "CGzip", "CNghttp2", "ClientPort", "HTTPServer", "MemberEngine", "Metrics", "Platform",
            "ProtoWire", "RouteServer", deque, log, nioCore, nioHTTP,
        ]),
    module("Sources/Network/HTTPServer", ["Platform", "TextFormats", nioCore, nioHTTP]),
    module(
        "Sources/Network/PeerTransport",
        [
            "Addresses", "Cluster", "HTTPServer", "LogOutput", "Metrics", "Platform", "ProtoWire",
            "RaftModel", "Sockets", "TextFormats", log, nioCore, nioHTTP, nioPosix,
        ]),
    module(
        "Sources/Network/RouteServer",
        [
            "ClientPort", "Cluster", "HTTPServer", "MemberEngine", "Metrics", "Platform",
            "RaftModel", "StateMachine", "TextFormats", log, nioCore, nioHTTP, nioPosix,
        ]),
    module("Sources/Network/Sockets", ["Addresses", "HTTPServer", nioCore, nioHTTP, nioPosix]),
    module(
        "Sources/Network/TLS",
        [
            "CCertificateChain", "COpenSSL", "CRevocationList", "CertificateRules", "HTTPServer",
            "LogOutput", "StorageIO", "TextFormats", log, nioCore, nioPosix, nioSSL, nioTLS,
        ]),

    module(
        "Sources/API/Discovery",
        [
            "Addresses", "Cluster", "DNSWire", "LogOutput", "MemberEngine", "Platform", "RaftModel",
            "Sockets", "StateMachine", "TextFormats", "V2API", "V2Store", log, nioCore, nioPosix,
        ]),
    module(
        "Sources/API/Monitoring",
        [
            "ClientPort", "Cluster", "HTTPServer", "MemberEngine", "Metrics", "Platform", "Raft",
            "RaftModel", "StateMachine", "TextFormats", "V2Store", "V3Auth", "V3Model", "V3Store",
            log, nioCore, nioHTTP,
        ]),
    module(
        "Sources/API/Proxy",
        [
            "Addresses", "Cluster", "HTTPServer", "LogOutput", "Metrics", "PeerTransport",
            "Platform", "RaftModel", "Sockets", "Storage", "StorageIO", "TextFormats", "V2API", log,
            nioCore, nioHTTP, nioPosix,
        ]),
    module(
        "Sources/API/V2API",
        [
            "Addresses", "ClientPort", "Cluster", "HTTPServer", "LogOutput", "MemberEngine",
            "Metrics", "Monitoring", "Passwords", "Platform", "RaftModel", "RouteServer",
            "StateMachine", "TextFormats", "V2Auth", "V2Store", "V3Auth", "V3Model", "WebPage", log,
            nioCore, nioHTTP, nioPosix,
        ]),
    module(
        "Sources/API/V3API",
        [
            "Addresses", "ClientPort", "Cluster", "EtcdFiles", "GRPCServer", "MemberEngine",
            "Metrics", "Passwords", "Platform", "ProtoWire", "Raft", "RaftModel", "StateMachine",
            "V2Auth", "V3Auth", "V3Identity", "V3Model", "V3Store", deque, log, nioCore, nioPosix,
        ]),
    module(
        "Sources/API/V3Gateway",
        ["ClientPort", "GRPCServer", "RouteServer", "V3JSON", "V3Model", deque, nioCore, nioHTTP]),
    module(
        "Sources/API/V3Identity",
        ["CWebToken", "Passwords", "TextFormats", "V3Auth", "V3Model", deque]),

    // Does not use `Metrics`, but packages can alias only modules that a product depends on.
    module(
        "Sources/Client/KVClient",
        [
            "CertificateRules", "Metrics", "TextFormats", "V3JSON", "V3Model", httpClient, nioCore,
            nioHTTP, nioPosix, nioSSL,
        ]),

    module("Sources/Programs/CommandSupport", ["KVClient", "TextFormats", "V3Model"]),
    module(
        "Sources/Programs/Daemon",
        [
            "Addresses", "ClientPort", "Cluster", "DataDirTools", "Discovery", "EtcdFiles",
            "GRPCServer", "HTTPServer", "LogOutput", "MemberDriver", "MemberEngine", "Metrics",
            "Monitoring", "PeerTransport", "Platform", "Proxy", "RaftModel", "RouteServer",
            "ServerSettings", "Sockets", "StateMachine", "StateRecovery", "Storage", "StorageIO",
            "TLS", "TextFormats", "V2API", "V3API", "V3Gateway", "V3Identity", log, nioCore,
            nioPosix,
        ]),
    module(
        "Sources/Programs/DataDirTools",
        [
            "Addresses", "Cluster", "EtcdFiles", "Platform", "ProtoWire", "RaftModel",
            "StateMachine", "StateRecovery", "Storage", "StorageIO", "TextFormats", "V2Store",
            "V3Auth", "V3Model", "V3Store",
        ]),
    module(
        "Sources/Programs/EtcdctlCommands",
        [
            "Addresses", "CommandSupport", "DNSWire", "DataDirTools", "EtcdFiles", "KVClient",
            "RaftModel", "Storage", "StorageIO", "TextFormats", "V3JSON", "V3Model",
        ]),
    module(
        "Sources/Programs/KvctlCommands",
        [
            "CommandSupport", "DataDirTools", "KVClient", "ServerSettings", "StorageIO",
            "TextFormats", "V3Model", arguments,
        ]),
    module(
        "Sources/Programs/ServerSettings",
        [
            "Addresses", "CYAML", "Cluster", "LogOutput", "Platform", "TextFormats", "WebPage",
            arguments, log,
        ]),
    program(
        "Sources/Programs/kvctl",
        ["CommandSupport", "EtcdctlCommands", "KvctlCommands", "Platform", nioCore]),
    program("Sources/Programs/kvd", ["Daemon"]),
    program("Sources/Programs/kvd-dump", ["DataDirTools", "StorageIO", arguments]),

    module(
        "Tests/Proof/Abuse",
        [
            "BlockingHTTP", "FixtureSupport", "LoadGenerator", "Platform", "ProcessSupport",
            "Processes", "RaftModel",
        ]),
    module(
        "Benchmarks/Suite/BenchSuite",
        [
            "BlockingHTTP", "CEpoll", "GRPCLoad", "LoadGenerator", "Platform", "Processes",
            histogram,
        ]),
    module("Tests/Harness/BlockingGRPC", ["CNghttp2", "ProcessSupport", "V3Model"]),
    module("Tests/Harness/BlockingHTTP"),
    module(
        "Tests/Proof/Chaos",
        [
            "BlockingGRPC", "BlockingHTTP", "Linearizability", "Platform", "ProcessSupport",
            "Processes", "StorageIO", "V3Model",
        ]),
    module("Tests/Harness/FixtureSupport", ["Processes"]),
    module(
        "Tests/Proof/Fuzzing",
        [
            "Addresses", "Cluster", "DataDirTools", "Discovery", "EtcdFiles", "GRPCServer",
            "MemberEngine", "Passwords", "PeerTransport", "Platform", "ProtoWire", "Raft",
            "RaftModel", "ServerSettings", "StateMachine", "StateRecovery", "Storage", "StorageIO",
            "TextFormats", "V2API", "V2Auth", "V2Store", "V3Auth", "V3Identity", "V3JSON",
            "V3Model", "V3Store", nioCore, nioEmbedded,
        ]),
    module(
        "Benchmarks/Suite/GRPCLoad",
        [
            "CEpoll", "CNghttp2", "LoadGenerator", "Platform", "ProtoWire", "V3Model", histogram,
            nioCore, nioEmbedded, nioSSL,
        ]),
    module("Tests/Proof/Linearizability"),
    module("Benchmarks/Suite/LoadGenerator", ["BlockingHTTP", "CEpoll", "Platform", histogram]),
    module("Tests/Harness/ProcessSupport", ["BlockingHTTP", "Processes"]),
    module("Tests/Harness/Processes"),
    module(
        "Tests/Proof/Simulation",
        [
            "Cluster", "Linearizability", "MemberDriver", "MemberEngine", "Platform", "Raft",
            "RaftModel", "StateMachine", "StateRecovery", "Storage", "StorageIO", "V2Store",
            "V3Model", "V3Reference", "V3Store", log,
        ]),
    module("Tests/Proof/Soak", ["BlockingHTTP", "Platform", "ProcessSupport", "StorageIO"]),
    module("Tests/Proof/V3Reference", ["Platform", "V3Model"]),
    program("Tests/Proof/kvd-abuse", ["Abuse", "ProcessSupport", arguments]),
    program("Benchmarks/Suite/kvd-bench", ["BenchSuite", "GRPCLoad", "LoadGenerator", arguments]),
    program("Tests/Proof/kvd-chaos", ["Chaos", "ProcessSupport", arguments]),
    program(
        "Tests/Proof/kvd-fuzz", ["CAllocations", "Fuzzing", "Platform", "StorageIO", arguments]),
    program("Tests/Proof/kvd-sim", ["Platform", "Simulation", arguments]),
    program("Tests/Proof/kvd-soak", ["ProcessSupport", "Soak", arguments]),

    module("Tests/Harness/CertificateSupport", ["Processes"]),
    module(
        "Tests/Harness/GoldenSupport",
        ["BlockingHTTP", "Cluster", "ProcessSupport", "TextFormats"]),
    module("Tests/Harness/SchemaSupport", [protobuf]),
    module("Tests/Harness/TestTraits"),
    tests("AbuseTests", ["Abuse", "ProcessSupport", "kvd"]),
    tests("AddressesTests", ["Addresses", "Platform", "TextFormats"]),
    tests("BenchSuiteTests", ["BenchSuite", "LoadGenerator", "Processes", histogram]),
    tests("BlockingHTTPTests", ["BlockingHTTP", "Platform", "ProcessSupport"]),
    tests(
        "ChaosTests",
        [
            "BlockingHTTP", "Chaos", "Linearizability", "Platform", "ProcessSupport", "StorageIO",
            "V3Model", "kvd", "kvd-chaos",
        ]),
    tests("ClusterTests", ["Addresses", "Cluster", "RaftModel", "TextFormats"]),
    tests(
        "DataDirToolsTests",
        [
            "Cluster", "DataDirTools", "EtcdFiles", "FixtureSupport", "Platform", "RaftModel",
            "StateMachine", "StateRecovery", "Storage", "StorageIO", "TestTraits", "V2Store",
            "V3Auth", "V3Model", "V3Store", log,
        ]),
    tests(
        "DifferentialTests",
        [
            "BlockingGRPC", "BlockingHTTP", "GoldenSupport", "Platform", "ProcessSupport",
            "StorageIO", "V3Model", "kvd",
        ]),
    tests(
        "DiscoveryTests",
        [
            "Addresses", "Cluster", "DNSWire", "Discovery", "ProcessSupport", "RaftModel", nioCore,
            nioHTTP, nioPosix,
        ]),
    tests(
        "DocsTests", ["ProcessSupport", "Processes", "ServerSettings", "kvd", "kvd-dump"],
        exclude: ["session.sh"]),
    tests(
        "EndToEndTests",
        [
            "BlockingHTTP", "CertificateSupport", "Chaos", "FixtureSupport", "GoldenSupport",
            "Platform", "ProcessSupport", "Processes", "RaftModel", "RouteServer", "Storage",
            "StorageIO", "TestTraits", "V2API", "kvd", "kvd-dump", nioCore, nioEmbedded, nioSSL,
        ]),
    tests(
        "EtcdFilesTests",
        [
            "Cluster", "EtcdFiles", "FixtureSupport", "Platform", "RaftModel", "StateMachine",
            "Storage", "StorageIO", "V2Store", "V3Auth", "V3Model", "V3Store",
        ]),
    tests(
        "FuzzingTests",
        ["FixtureSupport", "Fuzzing", "ProcessSupport", "Processes", "StorageIO", "kvd-fuzz"]),
    tests(
        "GRPCServerTests",
        [
            "BlockingGRPC", "ClientPort", "Cluster", "GRPCServer", "HTTPServer", "MemberEngine",
            "Platform", "ProcessSupport", "Raft", "RaftModel", "StateMachine", "V3Model", nioCore,
            nioPosix,
        ]),
    tests(
        "KVClientTests",
        ["BlockingHTTP", "CertificateSupport", "KVClient", "Platform", "ProcessSupport", "kvd"]),
    tests(
        "KvctlTests",
        [
            "BlockingHTTP", "CommandSupport", "EtcdctlCommands", "GoldenSupport", "KVClient",
            "KvctlCommands", "Platform", "ProcessSupport", "Processes", "TextFormats",
        ]),
    tests("LoadGeneratorTests", ["LoadGenerator", "Platform", "Processes", histogram]),
    tests("LogOutputTests", ["LogOutput", "ProcessSupport", "Processes", log]),
    tests(
        "MemberEngineTests",
        [
            "Cluster", "EtcdFiles", "MemberDriver", "MemberEngine", "Platform", "ProtoWire", "Raft",
            "RaftModel", "StateMachine", "StateRecovery", "Storage", "StorageIO", "TestTraits",
            "V2Store", "V3Model", "V3Store", log,
        ]),
    tests("MetricsTests", ["Metrics"]),
    tests(
        "PackagingTests",
        ["BlockingHTTP", "ProcessSupport", "Processes", "ServerSettings", "TextFormats"]),
    tests(
        "PeerTransportTests",
        [
            "Addresses", "CertificateSupport", "Cluster", "FixtureSupport", "PeerTransport",
            "Platform", "ProcessSupport", "ProtoWire", "RaftModel", "Sockets", "TLS", log, nioCore,
            nioHTTP, nioPosix,
        ]),
    tests("PlatformTests", ["Platform"]),
    tests("ProcessesTests", ["FixtureSupport", "Processes"]),
    tests("ProtoWireTests", ["ProtoWire"]),
    tests(
        "ProxyTests",
        [
            "Addresses", "Cluster", "HTTPServer", "ProcessSupport", "Proxy", "RaftModel", "Storage",
            "StorageIO", nioCore, nioHTTP, nioPosix,
        ]),
    tests(
        "RaftModelTests",
        ["FixtureSupport", "Platform", "ProtoWire", "RaftModel", "SchemaSupport", protobuf]),
    tests("RaftTests", ["FixtureSupport", "Platform", "Raft", "RaftModel", "Simulation"]),
    tests(
        "ServerSettingsTests",
        ["Addresses", "Cluster", "LogOutput", "Platform", "ServerSettings", "TextFormats"]),
    tests(
        "SimulationTests",
        [
            "FixtureSupport", "Linearizability", "Platform", "ProcessSupport", "Processes",
            "Simulation", "kvd-sim",
        ]),
    tests("SoakTests", ["ProcessSupport", "Soak", "kvd"]),
    tests(
        "StateMachineTests",
        [
            "Cluster", "EtcdFiles", "FixtureSupport", "Platform", "RaftModel", "StateMachine",
            "Storage", "StorageIO", "TestTraits", "TextFormats", "V2Store", "V3Auth", "V3Model",
            "V3Store",
        ]),
    tests(
        "StateRecoveryTests",
        [
            "Cluster", "EtcdFiles", "Platform", "RaftModel", "StateMachine", "StateRecovery",
            "Storage", "StorageIO", "V2Store", "V3Auth", "V3Model", "V3Store", log,
        ]),
    tests("StorageIOTests", ["CKvd", "FixtureSupport", "Platform", "Processes", "StorageIO"]),
    tests(
        "StorageTests",
        [
            "FixtureSupport", "Metrics", "Platform", "ProcessSupport", "Processes", "ProtoWire",
            "RaftModel", "Storage", "StorageIO", "TestTraits",
        ]),
    tests(
        "TLSTests",
        [
            "Addresses", "CertificateRules", "CertificateSupport", "FixtureSupport", "KVClient",
            "LogOutput", "Platform", "ProcessSupport", "Processes", "Sockets", "TLS", httpClient,
            log, nioCore, nioHTTP, nioPosix, nioSSL,
        ]),
    tests("TextFormatsTests", ["Platform", "TextFormats"]),
    tests(
        "V2APITests",
        [
            "BlockingHTTP", "ClientPort", "Cluster", "FixtureSupport", "GoldenSupport",
            "HTTPServer", "Linearizability", "LogOutput", "MemberEngine", "Metrics", "Monitoring",
            "Platform", "ProcessSupport", "Raft", "RaftModel", "RouteServer", "StateMachine",
            "TextFormats", "V2API", "V2Store", "WebPage", log, nioCore, nioEmbedded, nioHTTP,
            nioPosix,
        ]),
    tests("V2AuthTests", ["Passwords", "RaftModel", "StateMachine", "V2Auth", "V2Store"]),
    tests("V2StoreTests", ["Platform", "TestTraits", "V2Store"]),
    tests(
        "V3APITests",
        [
            "BlockingGRPC", "BlockingHTTP", "CertificateSupport", "GRPCLoad", "LoadGenerator",
            "Platform", "ProcessSupport", "Processes", "V3API", "V3JSON", "V3Model",
        ]),
    tests("V3AuthTests", ["Passwords", "Platform", "V3Auth", "V3Model"]),
    tests(
        "V3IdentityTests",
        ["Passwords", "Platform", "Processes", "V3Auth", "V3Identity", "V3Model"]),
    tests("V3JSONTests", ["Platform", "V3JSON", "V3Model"]),
    tests("V3ModelTests", ["Platform", "V3Model"]),
    tests("V3StoreTests", ["CKvd", "Platform", "V3Model", "V3Reference", "V3Store"]),

    module(
        "Benchmarks/Parts",
        [
            "CAllocations", "HTTPServer", "ProtoWire", "Raft", "RaftModel", "V2API", "V2Store",
            nioCore, nioEmbedded, nioHTTP,
        ], name: "BenchmarkedParts"),
]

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
    targets: otherTargets + swiftTargets
)

// SwiftPM builds every target for any test. So `Scripts/test --filter NAME` sets this variable, and
// the package shrinks to that test target and what it needs.
if let tests = Context.environment["KVD_ONLY_TESTS"] {
    var (needed, open) = (Set<String>(), [tests])
    while let name = open.popLast() {
        guard needed.insert(name).inserted else { continue }
        let below = package.targets.first { $0.name == name }?.dependencies ?? []
        for case .byNameItem(let name, _) in below { open.append(name) }
        // Tests of whole processes start programs that they do not import.
        if name == "ProcessSupport" { open += ["kvd", "kvctl", "kvd-dump"] }
    }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { !($0 is Product.Executable && needed.contains($0.name)) }
}
