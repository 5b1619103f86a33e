package import Foundation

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
