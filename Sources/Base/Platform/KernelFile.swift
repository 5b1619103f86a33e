import Glibc

/// Reads the small text files of `/proc` and `/sys`.
package enum KernelFile {
    /// A host with thousands of containers has a table of mounts of about a megabyte.
    private static let bytesMax = 16 << 20

    /// Returns nil if the file cannot be read whole.
    package static func read(_ path: String) -> String? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var (bytes, room) = ([UInt8](), [UInt8](repeating: 0, count: 4096))
        while bytes.count < bytesMax {
            let count = Glibc.read(descriptor, &room, room.count)
            if count == 0 { return String(decoding: bytes, as: UTF8.self) }
            guard count > 0 || errno == EINTR else { return nil }
            bytes += room.prefix(max(0, count))
        }
        return nil
    }
}
