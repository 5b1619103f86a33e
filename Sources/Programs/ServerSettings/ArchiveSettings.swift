/// `--wal-archive` and the flags that belong to it.
package struct ArchiveSettings: Equatable, Sendable {
    package var directory: String
    /// The time between two files of the log while there are writes.
    package var interval: Duration
    /// nil keeps all files.
    package var retention: Duration?
    package var command: String?

    static let defaultInterval = Duration.seconds(2)

    /// Returns nil without `--wal-archive`.
    init?(_ values: FlagValues) {
        guard let directory = values.walArchive else { return nil }
        (self.directory, command) = (directory, values.walArchiveCommand)
        let century = Duration.seconds(36_500 * 86_400)
        interval = min(century, max(.zero, values.walArchiveInterval ?? Self.defaultInterval))
        retention = values.walArchiveRetention.flatMap { $0 > .zero ? min(century, $0) : nil }
    }
}
