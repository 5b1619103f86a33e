package import Foundation

/// Access to the repository's `Fixtures` directory.
package enum Fixture {
    package static let root = URL(filePath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "Fixtures")

    package static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    /// Unpacks a data dir written by a real etcd into `directory`.
    package static func unpack(_ name: String, into directory: TemporaryDirectory) throws {
        try unpack(name, into: directory.path)
    }

    package static func unpack(_ name: String, into path: String) throws {
        let archive = root.appending(path: "etcd/\(name).tar.gz").path(percentEncoded: false)
        try Invocation(["tar", "xzf", archive, "-C", path]).output()
    }

    /// Calls `body` with the unpacked data dir of a real etcd server.
    package static func unpacked(_ name: String, _ body: (URL) throws -> Void) throws {
        let target = try TemporaryDirectory()
        try unpack(name, into: target)
        try body(URL(filePath: target.path).appending(path: name))
    }
}
