import Foundation
package import TestSupport

/// A library of `Tests/Shims`, compiled into a folder of its own.
package struct Shim {
    package let folder: TemporaryDirectory
    private let libraryName: String

    package init(_ name: String) throws {
        (folder, libraryName) = (try TemporaryDirectory(), "\(name).so")
        let source = ProcessSupport.packageFolder.appendingPathComponent("Tests/Shims/\(name).c")
        try Invocation([
            "clang", "-shared", "-fPIC", source.path, "-o", folder.path(libraryName), "-ldl",
        ]).output()
    }

    /// The value of `LD_PRELOAD` that adds it.
    package var preload: String {
        // A second copy of the shim, from `Scripts/under`, would double each delay.
        let others = (ProcessInfo.processInfo.environment["LD_PRELOAD"] ?? "").split(separator: ":")
            .map(String.init).filter { !$0.hasSuffix("/" + libraryName) }
        return (others + [folder.path(libraryName)]).joined(separator: ":")
    }
}
