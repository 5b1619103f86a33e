/// What a start knows about the wall time of SYNC commands that have no `WallStamp`.
package struct LogOrigin: Sendable {
    /// A file's time can be rounded down by this much, as in an archive.
    private static let fileTimeError: Int64 = 2_000_000_000

    let lastIndex: UInt64
    private let isEtcds: Bool
    private let writtenAt: Int64?

    /// - Parameters:
    ///   - lastIndex: the end of the log that the start found.
    ///   - writtenAt: the last change of the log's files in Unix nanoseconds, or nil if unknown.
    package init(lastIndex: UInt64, isEtcds: Bool, writtenAt: Int64?) {
        (self.lastIndex, self.isEtcds, self.writtenAt) = (lastIndex, isEtcds, writtenAt)
    }

    /// etcd's times are wall times. Those of a kvd before 0.3 can be behind by any amount, but no
    /// command is younger than its file.
    func stamp(ofSync time: Int64, at index: UInt64) -> WallStamp? {
        guard index <= lastIndex else { return nil }
        guard !isEtcds else { return WallStamp(offset: 0, bound: time) }
        guard let writtenAt, writtenAt &+ Self.fileTimeError >= time else { return nil }
        return WallStamp(offset: 0, bound: max(time, writtenAt))
    }
}
