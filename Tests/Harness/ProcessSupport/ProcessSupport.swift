package import Foundation
package import TestSupport

/// Shared by tests that start real processes.
///
///     KvdProcess, KvdCluster   servers of this build, which are killed with their owner
///     GRPC/, Golden/           a gRPC client, and the replay of recorded exchanges
///     EtcdctlOutput            what may differ from a recording of etcdctl
///     StallingDisk             faults of a member's disk
///     waitUntil, Patience      deadlines
///
/// Everything runs on loopback and in temporary folders.
package enum ProcessSupport {
    /// The build folder of this test bundle, which holds the executables, too.
    package static let buildFolder: URL = {
        let bundle = Bundle.allBundles.first { $0.bundlePath.hasSuffix(".xctest") }
        let beside = bundle?.bundleURL.deletingLastPathComponent()
        return beside ?? URL(fileURLWithPath: CommandLine.arguments[0]).deletingLastPathComponent()
    }()

    /// An executable of this package. `KVD_BIN_DIR` names another build.
    package static func executable(_ name: String) -> URL {
        if let folder = ProcessInfo.processInfo.environment["KVD_BIN_DIR"] {
            return URL(fileURLWithPath: folder).appendingPathComponent(name)
        }
        return buildFolder.appendingPathComponent(name)
    }

    /// The folder of the checkout.
    package static let packageFolder = URL(fileURLWithPath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()
}

extension Invocation {
    /// A program of this build.
    package init(built name: String, _ arguments: [String]) {
        self.init([ProcessSupport.executable(name).path] + arguments)
    }
}

/// A test could not set up or reach what it needs.
package struct HarnessError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
