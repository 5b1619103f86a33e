package import Foundation
import Synchronization

/// A directory that is deleted together with this object.
package final class TemporaryDirectory: Sendable {
    package let path: String
    private let kept = Atomic(false)

    package init() throws {
        path = FileManager.default.temporaryDirectory.appending(path: "kvd-test-\(UUID())").path
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    deinit { if !isKept { try? FileManager.default.removeItem(atPath: path) } }

    package var url: URL { URL(fileURLWithPath: path) }

    /// Set to keep the directory after a failure.
    package var isKept: Bool {
        get { kept.load(ordering: .relaxed) }
        set { kept.store(newValue, ordering: .relaxed) }
    }

    package func path(_ name: String) -> String { url.appendingPathComponent(name).path }
}
