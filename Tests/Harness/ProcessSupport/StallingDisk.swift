import Foundation
import TestSupport

/// A disk whose syncs a test stalls or slows down, by `Tests/Shims/stalls.c`.
///
/// It affects the members that are started with its `environment`.
package final class StallingDisk {
    private let shim: Shim

    /// Compiles the shim. Syncs run freely at first.
    package init() throws { shim = try Shim("stalls") }

    package var environment: [String: String] {
        ["LD_PRELOAD": shim.preload, "SHIM_SYNC_FILE": controlPath]
    }

    /// Makes syncs wait until `resume`.
    package func stall() throws { try control("") }

    /// Makes each sync take longer, until `resume`.
    package func slowDown(milliseconds: Int) throws { try control("\(milliseconds)") }

    package func resume() { unlink(controlPath) }

    private var controlPath: String { shim.folder.path("syncs") }

    private func control(_ text: String) throws {
        try text.write(toFile: controlPath, atomically: true, encoding: .utf8)
    }
}
