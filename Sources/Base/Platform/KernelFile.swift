import Glibc

/// Reads the small text files of `/proc` and `/sys`.
package enum KernelFile {
    /// A host with thousands of containers has a table of mounts of about a megabyte.
    private static let bytesMax = 16 << 20

    /// The last text of each file. Callers read a fixed set of paths.
    private static let lastTexts = SleepingLock([String: String]())

    /// Returns nil if the file cannot be read whole.
    ///
    /// Without a free descriptor it returns the last text, so that a limit does not seem lifted.
    package static func read(_ path: String) -> String? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            return [EMFILE, ENFILE, ENOMEM].contains(errno) ? lastTexts.withLock { $0[path] } : nil
        }
        defer { close(descriptor) }
        let text = read(descriptor)
        lastTexts.withLock { $0[path] = text }
        return text
    }

    /// Reads an open file from its start.
    static func read(_ descriptor: Int32) -> String? {
        var (bytes, room) = ([UInt8](), [UInt8](repeating: 0, count: 4096))
        while bytes.count < bytesMax {
            let count = pread(descriptor, &room, room.count, bytes.count)
            if count == 0 { return String(decoding: bytes, as: UTF8.self) }
            guard count > 0 || errno == EINTR else { return nil }
            bytes += room.prefix(max(0, count))
        }
        return nil
    }
}
