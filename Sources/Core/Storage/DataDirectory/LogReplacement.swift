package import StorageIO

/// Replaces all segments of a log by those of a new one, so that a crash leaves one of the two.
///
/// The log's directory stays where it is, because it may be a mount point, a link, or on a disk of
/// its own. All renames that a crash must not tear are within that directory.
///
///     .new/X.wal                       the caller writes the new log
///     X.wal.new                        `commit` moves it beside the old one
///     REPLACE.TAG                      from here on, a start finishes the replacement
///     X.wal ──▶ X.wal.TAG              the old segments, while the first new one has its suffix
///     X.wal.new ──▶ X.wal              the new segments, oldest first; then the marker goes
package struct LogReplacement<IO: FileStorage> {
    package static var markerPrefix: String { "REPLACE." }
    private static var newSuffix: String { ".new" }

    private let directory: String
    private let tag: String
    private let storage: IO

    /// - Parameter tag: the suffix of the old segments, such as `damaged-1764324867`.
    package init(in directory: String, tag: String, storage: IO) {
        (self.directory, self.tag, self.storage) = (directory, tag, storage)
    }

    /// Returns the replacement that a crash has interrupted after its commit, or nil.
    package static func interrupted(in directory: String, storage: IO) throws(StorageError) -> Self?
    {
        try storage.list(directory).first { $0.hasPrefix(markerPrefix) }.map {
            Self(in: directory, tag: String($0.dropFirst(markerPrefix.count)), storage: storage)
        }
    }

    /// Whether a replacement was prepared and never committed. `prepare` and `commit` keep one of
    /// its files durable until the marker is.
    package static func isAbandoned(
        in directory: String, storage: IO
    ) throws(StorageError) -> Bool {
        try storage.list(directory).contains {
            $0 == newSuffix || $0.hasSuffix(".wal\(newSuffix)")
        }
    }

    /// The directory in which the caller creates the new log, after `prepare`.
    package var newLogPath: String { "\(directory)/\(Self.newSuffix)" }

    private var markerPath: String { "\(directory)/\(Self.markerPrefix)\(tag)" }

    /// Creates an empty `newLogPath`, and removes the files of an earlier attempt.
    package func prepare() throws(StorageError) {
        try storage.createDirectories(newLogPath)
        try storage.syncDirectory(directory)
        for name in try storage.list(newLogPath) { try storage.remove("\(newLogPath)/\(name)") }
        for segment in try segments(withSuffix: Self.newSuffix) {
            try storage.remove("\(directory)/\(segment)\(Self.newSuffix)")
        }
    }

    /// Puts the new log, which must be closed, in the place of the old one.
    package func commit() throws(StorageError) {
        for name in try storage.list(newLogPath) {
            let path = "\(newLogPath)/\(name)"
            if WALSegmentName(name) == nil {
                try storage.remove(path)
            } else {
                try storage.rename(path, to: "\(directory)/\(name)\(Self.newSuffix)")
            }
        }
        try storage.syncDirectory(newLogPath)
        try storage.syncDirectory(directory)
        try storage.remove(newLogPath)
        try storage.open(markerPath, for: .creatingIfMissing).sync()
        try finish()
    }

    func finish() throws(StorageError) {
        // The marker, or the last rename of a killed process, may not be durable yet.
        try storage.syncDirectory(directory)
        let new = try segments(withSuffix: Self.newSuffix)
        if new.first?.sequence == 0 {
            for old in try segments(withSuffix: "") {
                try storage.rename("\(directory)/\(old)", to: "\(directory)/\(old).\(tag)")
            }
            try storage.syncDirectory(directory)
        }
        for segment in new {
            let path = "\(directory)/\(segment)"
            try storage.rename(path + Self.newSuffix, to: path)
            try storage.syncDirectory(directory)
        }
        try storage.remove(markerPath)
        try storage.syncDirectory(directory)
    }

    /// Moves the old segments into the new directory `target`, and returns where they are. They
    /// stay if `target` cannot be made or is on another file system.
    package func moveOldSegments(to target: String) -> String {
        do throws(StorageError) {
            try storage.createDirectories(target)
            for old in try segments(withSuffix: ".\(tag)") {
                try storage.rename("\(directory)/\(old).\(tag)", to: "\(target)/\(old)")
            }
            try storage.syncDirectory(target)
            try storage.syncDirectory(directory)
            return target
        } catch {
            if (try? storage.list(target))?.isEmpty == true { try? storage.remove(target) }
            return "\(directory)/*.\(tag)"
        }
    }

    /// Oldest first.
    private func segments(withSuffix suffix: String) throws(StorageError) -> [WALSegmentName] {
        try storage.list(directory).filter { $0.hasSuffix(suffix) }
            .compactMap { WALSegmentName(String($0.dropLast(suffix.count))) }
    }
}
