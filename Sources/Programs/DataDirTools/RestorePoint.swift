import Platform
import TextFormats

extension RestorePoint {
    /// Parses the flags, of which at most one may be set.
    ///
    /// - Parameter time: Unix seconds, or a `Moment`.
    package init(index: UInt64?, time: String?, revision: Int64? = nil) throws(DumpError) {
        switch (index, time, revision) {
        case (nil, nil, nil): self = .end
        case (0?, nil, nil): throw .usage("--at-index must be at least 1.")
        case (let index?, nil, nil): self = .index(index)
        case (nil, let text?, nil): self = .time(try Self.nanoseconds(text))
        case (nil, nil, let revision?):
            guard revision > 0 else { throw .usage("--at-revision must be at least 1.") }
            self = .revision(revision)
        case (_?, _?, nil): throw .usage("Give --at-index or --at-time, not both.")
        case (_, _, _?): throw .usage("Give --at-revision without --at-index and --at-time.")
        }
    }

    private static func nanoseconds(_ text: String) throws(DumpError) -> Int64 {
        if let time = moment(text, now: WallClock.unixNanoseconds) { return time }
        if let seconds = Int64(text), (0..<9_000_000_000).contains(seconds) {
            return seconds * 1_000_000_000
        }
        throw .usage(
            "--at-time \(text) is not a valid time. Specify it as 2026-11-27T10:00:00Z, as Unix "
                + "seconds, or as '10 minutes ago'.")
    }

    /// Parses one of the forms of `Moment` into Unix nanoseconds.
    package static func moment(_ text: String, now: Int64) -> Int64? {
        Moment.parse(text, now: now)
    }
}
