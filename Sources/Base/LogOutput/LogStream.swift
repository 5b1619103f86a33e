internal import Glibc
internal import Logging

/// A file descriptor for log lines, which the stream neither opens nor closes.
package struct LogStream: Sendable {
    private let descriptor: Int32
    /// Whether systemd's journal reads the lines. Each then begins with its priority, such as
    /// `<3>`, which the journal strips. See sd-daemon(3).
    let isJournal: Bool

    package static let standardOutput = LogStream(descriptor: 1, journalStream: journalVariable)
    package static let standardError = LogStream(descriptor: 2, journalStream: journalVariable)

    private static var journalVariable: String? {
        getenv("JOURNAL_STREAM").map { String(cString: $0) }
    }

    /// - Parameter journalStream: device and inode of the journal's socket as `DEVICE:INODE`, from
    ///   systemd's `JOURNAL_STREAM`. Child processes inherit the variable even if their output goes
    ///   elsewhere, so it is compared with the descriptor.
    init(descriptor: Int32, journalStream: String? = nil) {
        precondition(descriptor >= 0, "a log stream needs an open file descriptor")
        self.descriptor = descriptor
        var file = stat()
        isJournal =
            journalStream != nil && fstat(descriptor, &file) == 0
            && journalStream == "\(file.st_dev):\(file.st_ino)"
    }

    func write(_ line: [UInt8], level: Logger.Level) {
        write(isJournal ? Array(LogLine.priority(of: level).utf8) + line : line)
    }

    /// Writes one line, in one `write(2)` unless the kernel takes only a part of it.
    ///
    /// A line that cannot be written is dropped: a closed log must not stop the server. A blocking
    /// descriptor whose reader has stalled still blocks the caller.
    func write(_ line: [UInt8]) {
        line.withUnsafeBytes { bytes in
            var rest = UnsafeRawBufferPointer(rebasing: bytes[...])
            while let start = rest.baseAddress, rest.count > 0 {
                let written = Glibc.write(descriptor, start, rest.count)
                if written < 0 {
                    guard errno == EINTR else { return }
                    continue
                }
                rest = UnsafeRawBufferPointer(rebasing: rest[written...])
            }
        }
    }
}
