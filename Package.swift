// swift-tools-version: 6.2
import PackageDescription

/// Each row is a folder of `Sources`. A target imports only from its own row and the rows below,
/// and declares each target that it imports. `docs/architecture.md` has the picture.
///
///     Programs   kvd, kvctl and kvd-dump, and what they are made of
///     Client     the Swift client
///     API        what clients ask for: the two APIs, monitoring, the proxy, discovery, the page
///     Network    the client port, the peer port, HTTP, gRPC, TLS
///     Member     the engine, its driver, a start from a data dir, and the archive
///     State      what the log's entries add up to: members, keys, users
///     Core       consensus, the log and snapshots
///     Base       threads, clocks, encodings, C
///
/// No program that ships needs the other folders: `Tests/Harness` starts servers and calls them,
/// `Tests/Proof` has simulator, fuzzer, chaos, abuse and soak, and `Benchmarks/Suite` the load.
let features = ["ExistentialAny", "InternalImportsByDefault", "MemberImportVisibility"]
let strict: [SwiftSetting] =
    features.map { .enableUpcomingFeature($0) } + [.treatAllWarnings(as: .error)]

/// For code that runs once, at startup. Optimizing it would only lengthen the release build.
let unoptimized: [SwiftSetting] = [.unsafeFlags(["-Onone"], .when(configuration: .release))]

func outside(_ name: String, _ package: String) -> Target.Dependency {
    .product(name: name, package: package)
}
let nioCore = outside("NIOCore", "swift-nio")
let nioPosix = outside("NIOPosix", "swift-nio")
let nioHTTP = outside("NIOHTTP1", "swift-nio")
let nioHTTP2 = outside("NIOHTTP2", "swift-nio-http2")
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

func module(
    _ path: String, _ below: [Target.Dependency] = [], name: String? = nil,
    settings: [SwiftSetting] = []
) -> Target {
    .target(
        name: name ?? folderName(path), dependencies: below, path: path,
        swiftSettings: strict + settings)
}
func program(_ path: String, _ below: [Target.Dependency]) -> Target {
    .executableTarget(
        name: folderName(path), dependencies: below + ["CDispatchGuard", "COlderSystems"],
        path: path, swiftSettings: strict)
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
    cModule("Tests/Harness/CAllocations"),
    cModule("Sources/Base/CGzip", linking: ["z"]),
    cModule("Sources/Base/CKvd"),
    .target(name: "CPriorityGuard", dependencies: ["CKvd"], path: "Sources/Base/CPriorityGuard"),
    cModule("Sources/Base/CDispatchGuard"),
    cModule("Sources/Base/COlderSystems", linking: ["m"]),
    cModule("Sources/Base/CCrypto", linking: ["crypto"]),
    systemLibrary("Sources/Base/CLZ4", pkgConfig: "liblz4"),
    systemLibrary("Sources/Base/CNghttp2", pkgConfig: "libnghttp2"),
    systemLibrary("Sources/Base/CYAML", pkgConfig: "yaml-0.1", apt: "libyaml-dev"),
    .systemLibrary(name: "CEpoll", path: "Benchmarks/Suite/LoadGenerator/CEpoll"),
    cModule("Sources/API/CWebPage"),
    .target(
        name: "WebPage", dependencies: ["CWebPage"], path: "Sources/API/WebPage", exclude: ["page"],
        swiftSettings: strict),
]

let swiftTargets: [Target] = [
    module("Sources/Base/Addresses", ["TextFormats"]),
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

    module("Sources/State/Cluster", ["Addresses", "CCrypto", "RaftModel", "TextFormats"]),
    module(
        "Sources/State/EtcdFiles",
        [
            "CCrypto", "Cluster", "Platform", "ProtoWire", "RaftModel", "StateMachine", "StorageIO",
            "TextFormats", "V2Store", "V3Model", "V3Store",
        ]),
    module("Sources/State/Passwords", ["CCrypto", "Platform"]),
    module(
        "Sources/State/StateMachine",
        ["Cluster", "Platform", "ProtoWire", "RaftModel", "V2Store", "V3Model", "V3Store"]),
    module("Sources/State/V2Store", ["CKvd", "RaftModel", "TextFormats"]),
    module("Sources/State/V3Model", ["ProtoWire", "TextFormats"]),
    module("Sources/State/V3Store", ["CKvd", "Passwords", "V3Model"]),

    module(
        "Sources/Member/BackupArchive",
        [
            "Cluster", "Platform", "RaftModel", "StateMachine", "StateRecovery", "Storage",
            "StorageIO", "TextFormats", "V3Store",
        ]),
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
            "TextFormats", "V3Store", log,
        ]),

    module("Sources/Network/CertificateRules", [nioSSL]),
    module(
        "Sources/Network/ClientPort",
        [
            "Cluster", "HTTPServer", "MemberEngine", "Platform", "RaftModel", "StateMachine", log,
            nioCore, nioPosix,
        ]),
    module(
        "Sources/Network/GRPCServer",
        [
            "CGzip", "CNghttp2", "ClientPort", "Cluster", "HTTPServer", "MemberEngine", "Metrics",
            "Platform", "ProtoWire", "RouteServer", deque, log, nioCore, nioHTTP,
        ]),
    module("Sources/Network/HTTPServer", ["Platform", "TextFormats", nioCore, nioHTTP]),
    module("Sources/Network/NameLookup", ["Platform", "TextFormats", nioCore, nioPosix]),
    module(
        "Sources/Network/PeerTransport",
        [
            "Addresses", "CNghttp2", "Cluster", "HTTPServer", "LogOutput", "Metrics", "Platform",
            "ProtoWire",
            "RaftModel", "Sockets", "TextFormats", log, nioCore, nioHTTP, nioPosix,
        ]),
    module(
        "Sources/Network/RouteServer",
        [
            "ClientPort", "Cluster", "HTTPServer", "MemberEngine", "Metrics", "Platform",
            "RaftModel", "StateMachine", "TextFormats", log, nioCore, nioHTTP, nioPosix,
        ]),
    module(
        "Sources/Network/Sockets",
        ["Addresses", "HTTPServer", "NameLookup", log, nioCore, nioHTTP, nioPosix]),
    module(
        "Sources/Network/TLS",
        [
            "CCrypto", "CertificateRules", "HTTPServer", "LogOutput", "NameLookup", "StorageIO",
            "TextFormats", log, nioCore, nioPosix, nioSSL, nioTLS,
        ]),

    module(
        "Sources/API/Discovery",
        [
            "Addresses", "Cluster", "LogOutput", "MemberEngine", "NameLookup", "Platform",
            "RaftModel", "Sockets", "StateMachine", "TextFormats", "V2API", "V2Store", log, nioCore,
        ]),
    module(
        "Sources/API/Monitoring",
        [
            "ClientPort", "Cluster", "HTTPServer", "MemberEngine", "Metrics", "Platform", "Raft",
            "RaftModel", "StateMachine", "TextFormats", "V2Store", "V3Model", "V3Store", log,
            nioCore, nioHTTP,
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
            "Monitoring", "Passwords", "Platform", "RaftModel", "RouteServer", "StateMachine",
            "TextFormats", "V2Store", "V3Model", "V3Store", "WebPage", log, nioCore, nioHTTP,
            nioPosix,
        ]),
    module(
        "Sources/API/V3API",
        [
            "Addresses", "CCrypto", "ClientPort", "Cluster", "EtcdFiles", "GRPCServer",
            "MemberEngine", "Metrics", "Monitoring", "Passwords", "Platform", "ProtoWire", "Raft",
            "RaftModel", "RouteServer", "StateMachine", "TextFormats", "V2Store", "V3Model",
            "V3Store", deque, log, nioCore, nioHTTP, nioPosix,
        ]),

    // Does not use `Metrics`, but packages can alias only modules that a product depends on.
    module(
        "Sources/Client/KVClient",
        [
            "CertificateRules", "Metrics", "NameLookup", "TextFormats", "V3Model", httpClient,
            nioCore, nioHTTP, nioHTTP2, nioPosix, nioSSL,
        ]),

    module(
        "Sources/Programs/Daemon",
        [
            "Addresses", "BackupArchive", "ClientPort", "Cluster", "Discovery",
            "EtcdFiles", "GRPCServer", "HTTPServer", "LogOutput", "MemberDriver", "MemberEngine",
            "Metrics", "Monitoring", "NameLookup", "PeerTransport", "Platform", "Proxy",
            "RaftModel", "RouteServer", "ServerSettings", "Sockets", "StateMachine",
            "StateRecovery", "Storage", "StorageIO", "TLS", "TextFormats", "V2API", "V3API",
            "V3Model", log, nioCore, nioPosix,
        ]),
    module(
        "Sources/Programs/DataDirTools",
        [
            "Addresses", "BackupArchive", "Cluster", "EtcdFiles", "Platform", "ProtoWire",
            "RaftModel", "StateMachine", "StateRecovery", "Storage", "StorageIO", "TextFormats",
            "V2Store", "V3Model", "V3Store",
        ]),
    module(
        "Sources/Programs/KvctlCommands",
        [
            "Addresses", "Cluster", "DataDirTools", "EtcdFiles", "KVClient", "NameLookup",
            "Platform", "RaftModel", "ServerSettings", "Sockets", "Storage", "StorageIO",
            "TextFormats", "V3Model", arguments, nioCore,
        ]),
    module(
        "Sources/Programs/ServerSettings",
        [
            "Addresses", "CYAML", "Cluster", "LogOutput", "Platform", "StorageIO", "TextFormats",
            "V2Store", "WebPage", log,
        ], settings: unoptimized),
    program("Sources/Programs/kvctl", ["CPriorityGuard", "KvctlCommands"]),
    program("Sources/Programs/kvd", ["CPriorityGuard", "Daemon"]),
    program(
        "Sources/Programs/kvd-dump", ["CPriorityGuard", "DataDirTools", "StorageIO", arguments]),

    module("Tests/Harness/ClientSupport", ["KVClient", "ProcessSupport"]),
    module(
        "Tests/Harness/ProcessSupport",
        ["CNghttp2", "Cluster", "TestSupport", "TextFormats", "V3Model"]),
    module("Tests/Harness/TestSupport"),
    module("Tests/Harness/TestTraits", ["TestSupport"]),

    module(
        "Tests/Proof/Faults",
        [
            "LoadGenerator", "Models", "Platform", "ProcessSupport", "RaftModel", "Storage",
            "StorageIO", "TestSupport", "V3Model",
        ]),
    module(
        "Tests/Proof/Fuzzing",
        [
            "Addresses", "BackupArchive", "Cluster", "DataDirTools", "Discovery", "EtcdFiles",
            "GRPCServer", "KvctlCommands", "MemberEngine", "Passwords", "PeerTransport", "Platform",
            "ProtoWire", "Raft", "RaftModel", "ServerSettings", "StateMachine", "StateRecovery",
            "Storage", "StorageIO", "TextFormats", "V2API", "V2Store", "V3API", "V3Model",
            "V3Store", nioCore, nioEmbedded,
        ]),
    module("Tests/Proof/Models", ["Platform", "RaftModel", "V3Model"]),
    module(
        "Tests/Proof/Simulation",
        [
            "BackupArchive", "ClientPort", "Cluster", "DataDirTools", "EtcdFiles", "GRPCServer",
            "HTTPServer", "MemberDriver", "MemberEngine", "Models", "Monitoring", "Platform",
            "Raft", "RaftModel", "RouteServer",
            "StateMachine", "StateRecovery", "Storage", "StorageIO", "V2API", "V2Store", "V3API",
            "V3Model", "V3Store", log, nioCore, nioEmbedded,
        ]),
    program("Tests/Proof/kvd-abuse", ["Faults", "ProcessSupport", arguments]),
    program("Tests/Proof/kvd-chaos", ["Faults", "ProcessSupport", arguments]),
    program(
        "Tests/Proof/kvd-fuzz", ["CAllocations", "Fuzzing", "Platform", "StorageIO", arguments]),
    program("Tests/Proof/kvd-sim", ["Models", "Platform", "Simulation", arguments, log]),
    program("Tests/Proof/kvd-soak", ["Faults", "ProcessSupport", arguments]),

    module(
        "Benchmarks/Suite/BenchSuite",
        [
            "Addresses", "CEpoll", "Cluster", "LoadGenerator", "PeerTransport", "Platform", "Raft",
            "RaftModel", "Sockets", "Storage", "StorageIO", "TestSupport", arguments, histogram,
            log, nioCore, nioPosix,
        ]),
    module(
        "Benchmarks/Suite/LoadGenerator",
        [
            "CEpoll", "CNghttp2", "Platform", "ProtoWire", "TestSupport", "V3Model", histogram,
            nioCore, nioEmbedded, nioSSL,
        ]),
    program("Benchmarks/Suite/kvd-bench", ["BenchSuite"]),

    tests(
        "BaseTests",
        [
            "Addresses", "CDispatchGuard", "LogOutput", "Metrics", "Platform", "ProcessSupport",
            "ProtoWire", "TestSupport", "TextFormats", log,
        ]),
    tests(
        "DataDirToolsTests",
        [
            "BackupArchive", "Cluster", "DataDirTools", "EtcdFiles", "Platform", "RaftModel",
            "StateMachine", "StateRecovery", "Storage", "StorageIO", "TestSupport", "TestTraits",
            "V2Store", "V3Model", "V3Store", log,
        ]),
    tests(
        "DifferentialTests",
        ["Platform", "ProcessSupport", "StorageIO", "TestSupport", "V3Model", "kvd", protobuf]),
    tests(
        "DocsTests", ["ProcessSupport", "ServerSettings", "TestSupport", "kvd", "kvd-dump"],
        exclude: ["session.sh"]),
    tests(
        "EndToEndTests",
        [
            "Cluster", "Faults", "Platform", "ProcessSupport", "RaftModel", "RouteServer",
            "Storage", "StorageIO", "TestSupport", "TestTraits", "V2API", "kvd", "kvd-dump",
            nioCore, nioEmbedded, nioSSL,
        ]),
    tests(
        "FaultsTests",
        [
            "Faults", "Models", "Platform", "ProcessSupport", "StorageIO", "TestSupport", "V3Model",
            "kvd", "kvd-chaos",
        ]),
    tests(
        "HarnessTests",
        [
            "BenchSuite", "CKvd", "LoadGenerator", "Platform", "ProcessSupport", "TestSupport",
            histogram,
        ]),
    tests(
        "KVClientTests",
        [
            "ClientSupport", "KVClient", "Platform", "ProcessSupport", "TestSupport", "kvd",
            nioCore,
        ]),
    tests(
        "KvctlTests",
        [
            "ClientSupport", "KVClient", "KvctlCommands", "NameLookup", "Platform",
            "ProcessSupport", "StorageIO", "TestSupport", "TestTraits", "TextFormats", nioCore,
        ]),
    tests(
        "MemberEngineTests",
        [
            "Cluster", "EtcdFiles", "MemberDriver", "MemberEngine", "Platform", "ProtoWire", "Raft",
            "RaftModel", "StateMachine", "StateRecovery", "Storage", "StorageIO", "TestTraits",
            "V2Store", "V3Model", "V3Store", log,
        ]),
    tests(
        "NetworkTests",
        [
            "Addresses", "CertificateRules", "ClientPort", "Cluster", "Discovery", "GRPCServer",
            "HTTPServer", "KVClient", "LogOutput", "MemberEngine", "NameLookup", "PeerTransport",
            "Platform", "ProcessSupport", "ProtoWire", "Proxy", "Raft", "RaftModel", "Sockets",
            "StateMachine", "Storage", "StorageIO", "TLS", "TestSupport", "V3Model", httpClient,
            log, nioCore, nioHTTP, nioPosix, nioSSL,
        ]),
    tests(
        "PackagingTests",
        ["ProcessSupport", "ServerSettings", "TestSupport", "TestTraits", "TextFormats"]),
    tests(
        "RaftTests",
        ["Models", "Platform", "ProtoWire", "Raft", "RaftModel", "TestSupport", protobuf]),
    tests(
        "ServerSettingsTests",
        ["Addresses", "Cluster", "LogOutput", "Platform", "ServerSettings", "TextFormats"]),
    tests(
        "SimulationTests",
        [
            "Fuzzing", "Models", "Platform", "ProcessSupport", "Simulation", "StorageIO",
            "TestSupport", "kvd-fuzz", "kvd-sim",
        ]),
    tests(
        "StateTests",
        [
            "Addresses", "CCrypto", "CKvd", "Cluster", "EtcdFiles", "Models", "Passwords",
            "Platform", "RaftModel", "StateMachine", "Storage", "StorageIO", "TestSupport",
            "TestTraits", "TextFormats", "V2Store", "V3Model", "V3Store",
        ]),
    tests(
        "StorageTests",
        [
            "CKvd", "Metrics", "Platform", "ProcessSupport", "ProtoWire", "RaftModel", "Storage",
            "StorageIO", "TestSupport", "TestTraits",
        ]),
    tests(
        "V2APITests",
        [
            "ClientPort", "Cluster", "GRPCServer", "HTTPServer", "LogOutput", "MemberEngine",
            "Metrics", "Models", "Monitoring", "Platform", "ProcessSupport", "Raft", "RaftModel",
            "RouteServer", "StateMachine", "TestSupport", "TextFormats", "V2API", "V2Store",
            "V3API", "V3Model", "WebPage", log, nioCore, nioEmbedded, nioHTTP, nioPosix,
        ]),
    tests(
        "V3APITests",
        [
            "Cluster", "LoadGenerator", "Models", "Passwords", "Platform", "ProcessSupport",
            "StateRecovery",
            "StorageIO", "TestSupport", "TestTraits", "V3API", "V3Model", "V3Store",
        ]),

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
        .package(url: "https://github.com/apple/swift-nio-http2.git", from: "1.46.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl.git", from: "2.37.0"),
        .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.37.0"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift.git", from: "0.2.0"),
        .package(url: "https://github.com/apple/swift-protobuf.git", from: "1.39.0"),
    ],
    targets: otherTargets + swiftTargets
)

// SwiftPM builds every target for any test. So `Scripts/test` lists test targets in this variable,
// separated by commas, and the package shrinks to them and what they need.
if let tests = Context.environment["KVD_ONLY_TESTS"] {
    var (needed, open) = (Set<String>(), tests.split(separator: ",").map(String.init))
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
