import Foundation
import TestSupport

/// A disk whose syncs a test stalls or slows down, by `Tests/Shims/stalls.c`.
///
/// It affects the members that are started with its `environment`.
package final class StallingDisk {
    private static let libraryName = "stalls.so"
    private let folder: TemporaryDirectory

    /// Compiles the shim. Syncs run freely at first.
    package init() throws {
        folder = try TemporaryDirectory()
        let source = ProcessSupport.packageFolder.appendingPathComponent("Tests/Shims/stalls.c")
        try Invocation([
            "clang", "-shared", "-fPIC", source.path, "-o", folder.path(Self.libraryName), "-ldl",
        ]).output()
    }

    package var environment: [String: String] {
        // A second copy of the shim, from `Scripts/under stalls`, would double each delay.
        let others = (ProcessInfo.processInfo.environment["LD_PRELOAD"] ?? "").split(separator: ":")
            .map(String.init).filter { !$0.hasSuffix("/" + Self.libraryName) }
        let libraries = others + [folder.path(Self.libraryName)]
        return ["LD_PRELOAD": libraries.joined(separator: ":"), "SHIM_SYNC_FILE": controlPath]
    }

    /// Makes syncs wait until `resume`.
    package func stall() throws { try control("") }

    /// Makes each sync take longer, until `resume`.
    package func slowDown(milliseconds: Int) throws { try control("\(milliseconds)") }

    package func resume() { unlink(controlPath) }

    private var controlPath: String { folder.path("syncs") }

    private func control(_ text: String) throws {
        try text.write(toFile: controlPath, atomically: true, encoding: .utf8)
    }
}
