import Foundation
import TestSupport

/// A small file system, mounted as long as this object lives.
final class SmallDisk: Sendable {
    enum Kind: CaseIterable, Sendable {
        case tmpfs
        /// On a loop device.
        case ext4
    }

    private let directory: TemporaryDirectory
    let path: String

    /// Returns nil if mounting is not permitted.
    init?(_ kind: Kind, bytes: Int) throws {
        directory = try TemporaryDirectory()
        path = "\(directory.path)/disk"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        switch kind {
        case .tmpfs:
            guard Self.run("mount", "-t", "tmpfs", "-o", "size=\(bytes)", "kvd", path) else {
                return nil
            }
        case .ext4:
            let image = "\(directory.path)/image"
            guard FileManager.default.createFile(atPath: image, contents: nil),
                truncate(image, bytes) == 0, Self.run("mkfs.ext4", "-q", "-m", "0", image),
                Self.run("mount", "-o", "loop", image, path)
            else { return nil }
        }
    }

    deinit { _ = Self.run("umount", "-l", path) }

    private static func run(_ words: String...) -> Bool {
        Invocation(words).succeeds()
    }
}
