import Platform
import TextFormats

extension RestorePoint {
    /// Parses the flags, of which at most one may be set.
    ///
    /// - Parameter time: RFC 3339, Unix seconds, or a text such as `10 minutes ago`.
    package init(index: UInt64?, time: String?, revision: Int64? = nil) throws(DumpError) {
        switch (index, time, revision) {
        case (nil, nil, nil): self = .end
        case (0?, nil, nil): throw .usage("--at-index counts entries from 1.")
        case (let index?, nil, nil): self = .index(index)
        case (nil, let text?, nil): self = .time(try Self.nanoseconds(text))
        case (nil, nil, let revision?):
            guard revision > 0 else { throw .usage("--at-revision counts revisions from 1.") }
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
            "--at-time \(text) is no moment. Give it as 2026-11-27T10:00:00Z, as Unix seconds, or "
                + "as '10 minutes ago'.")
    }

    /// Parses RFC 3339, `10 minutes ago` or `1h30m ago` into Unix nanoseconds.
    package static func moment(_ text: String, now: Int64) -> Int64? {
        let words = text.split(separator: " ")
        guard words.last == "ago" else { return CivilTime.unixNanoseconds(rfc3339: text) }
        var age = words.count == 2 ? GoValue.duration(String(words[0])) : nil
        if words.count == 3, let count = UInt32(words[0]) {
            let units: [Substring: Int] = ["second": 1, "minute": 60, "hour": 3600, "day": 86_400]
            age = units[words[1].hasSuffix("s") ? words[1].dropLast() : words[1]]
                .map { .seconds($0 * Int(count)) }
        }
        guard let age, age >= .zero, age < .nanoseconds(now) else { return nil }
        return now - age.inNanoseconds
    }
}
