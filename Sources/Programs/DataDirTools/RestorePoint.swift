import Cluster
import TextFormats

/// The point of a log at which a command takes the store.
package enum RestorePoint: Equatable, Sendable {
    /// After the last entry that is known to be committed.
    case end
    /// After this entry.
    case index(UInt64)
    /// Before the first SYNC of a later time. In Unix nanoseconds.
    case time(Int64)

    /// Parses the flags, of which at most one may be set.
    ///
    /// - Parameter time: RFC 3339 or Unix seconds.
    package init(index: UInt64?, time: String?) throws(DumpError) {
        switch (index, time) {
        case (nil, nil): self = .end
        case (0?, nil): throw .usage("--at-index counts entries from 1.")
        case (let index?, nil): self = .index(index)
        case (nil, let text?): self = .time(try Self.nanoseconds(text))
        case (_?, _?): throw .usage("Give --at-index or --at-time, not both.")
        }
    }

    private static func nanoseconds(_ text: String) throws(DumpError) -> Int64 {
        if let time = CivilTime.unixNanoseconds(rfc3339: text) { return time }
        if let seconds = Int64(text), (0..<9_000_000_000).contains(seconds) {
            return seconds * 1_000_000_000
        }
        throw .usage(
            "--at-time \(text) is no moment. Give it as 2026-11-27T10:00:00Z or as Unix seconds.")
    }

    static func text(_ unixNanoseconds: Int64) -> String {
        CivilTime(unixNanoseconds: unixNanoseconds).rfc3339
    }
}
