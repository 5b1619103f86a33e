internal import CGzip
internal import Glibc

/// When a log file is replaced by a new one, and what becomes of the old ones.
package struct LogRotation: Equatable, Sendable {
    package var bytesMax = 100 << 20
    /// nil to keep backups of any age.
    package var daysMax: Int?
    /// nil to keep any number.
    package var backupsMax: Int?
    /// Whether the names of backups have the local time instead of UTC.
    package var usesLocalTime = false
    package var compresses = false

    package init() {}
}

/// The rotated files of a log. They have the names that etcd gives them, so each of the two
/// programs tidies those of the other:
///
///     etcd.log                                the current file
///     etcd-2026-11-23T09-54-22.498.log        a backup, with the time of its rotation
///     etcd-2026-11-22T17-03-10.021.log.gz     a compressed one
struct LogBackups: Sendable {
    /// Empty or ending in a slash.
    private let directory: String
    private let prefix: String
    private let suffix: String
    private let settings: LogRotation

    init(of path: String, _ settings: LogRotation) {
        let start = path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex
        let dot = path[start...].lastIndex(of: ".") ?? path.endIndex
        directory = String(path[..<start])
        (prefix, suffix) = ("\(path[start..<dot])-", String(path[dot...]))
        self.settings = settings
    }

    /// Returns the path for a backup. If it is taken, a later millisecond is used.
    func unusedPath(at time: timespec) -> String {
        let first = time.tv_sec * 1000 + time.tv_nsec / 1_000_000
        let paths = (first..<first + 1000).lazy.map { path(stamp(milliseconds: $0)) }
        return paths.first { access($0, F_OK) != 0 && access($0 + ".gz", F_OK) != 0 }
            ?? path(stamp(milliseconds: first))
    }

    /// Deletes the backups that are too many or too old, and compresses the others. Blocks.
    func tidy(now: timespec) {
        // Stamps sort as their times do.
        let oldest = settings.daysMax.map { stamp(milliseconds: (now.tv_sec - $0 * 86400) * 1000) }
        for (rank, stamp) in stamps().sorted(by: >).enumerated() {
            if rank >= settings.backupsMax ?? .max || stamp < oldest ?? "" {
                unlink(path(stamp))
                unlink(path(stamp) + ".gz")
            } else if settings.compresses {
                Self.compress(path(stamp))
            }
        }
    }

    private func path(_ stamp: String) -> String { directory + prefix + stamp + suffix }

    private func stamp(milliseconds: Int) -> String {
        let milliseconds = max(0, milliseconds)
        let time = CalendarTime(seconds: milliseconds / 1000, isLocal: settings.usesLocalTime)
        return "\(time.text("%Y-%m-%dT%H-%M-%S")).\(String(1000 + milliseconds % 1000).dropFirst())"
    }

    private func stamps() -> Set<String> {
        guard let listing = opendir(directory.isEmpty ? "." : directory) else { return [] }
        defer { closedir(listing) }
        var stamps: Set<String> = []
        while let entry = readdir(listing) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
            }
            if let stamp = stamp(inName: name) { stamps.insert(stamp) }
        }
        return stamps
    }

    /// Returns nil unless the name is that of a backup.
    private func stamp(inName name: String) -> String? {
        let shape = "0000-00-00T00-00-00.000"
        guard name.hasPrefix(prefix) else { return nil }
        let rest = name.dropFirst(prefix.count)
        let (stamp, end) = (rest.prefix(shape.count), rest.dropFirst(shape.count))
        let found = String(stamp.map { $0.isASCII && $0.isNumber ? "0" : $0 })
        return found == shape && (end == suffix || end == suffix + ".gz") ? String(stamp) : nil
    }

    /// Replaces a file by its gzip form. The file stays until that is durable, so the next start
    /// repeats a compression that a crash has cut off.
    private static func compress(_ path: String) {
        let source = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard source >= 0 else { return }
        defer { close(source) }
        var file = stat()
        guard fstat(source, &file) == 0, file.st_mode & S_IFMT == S_IFREG else { return }
        let flags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW
        let target = open(path + ".gz", flags, file.st_mode & 0o777)
        guard target >= 0 else { return }
        defer { close(target) }
        let isDurable = kvd_gzip(source, target) == 0 && fsync(target) == 0
        unlink(isDurable ? path : path + ".gz")
    }
}
