/// Shared by tests that start real processes: executables, free ports, temporary folders, a
/// blocking HTTP client, a proxy between members, and waiting for conditions.
///
/// Everything runs on loopback and in temporary folders. A `KvdProcess` is killed with its owner.
package import Foundation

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

/// A folder that is deleted with its owner.
package final class TemporaryFolder {
    package let url: URL
    /// Set to keep the folder after a failure.
    package var isKept = false

    package init() throws {
        url = FileManager.default.temporaryDirectory
            .appendingPathComponent("kvd-test-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: url, withIntermediateDirectories: true)
    }

    deinit { if !isKept { try? FileManager.default.removeItem(at: url) } }

    package func path(_ name: String) -> String { url.appendingPathComponent(name).path }
}
