import Glibc
import Platform
import TextFormats

/// Parses a time as people paste it.
///
///     2026-12-29T06:38:32Z               RFC 3339
///     2026-12-29 06:38:32+00:00          also with +00, +0000, UTC, or Go's +0100 CET
///     2026-12-29 06:38:32.498023         the server's log, in local time
///     20261229T063832Z                   the names of folders
///     Tue Dec 29 06:38:32 UTC 2026       date
///     Tue, 29 Dec 2026 06:38:32 GMT      HTTP
///     1 min ago
enum Moment {
    private static let months: [Substring] = [
        "JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC",
    ]
    private static let second: Int64 = 1_000_000_000

    /// Returns Unix nanoseconds, or nil unless the text means exactly one time.
    static func parse(_ text: String, now: Int64) -> Int64? {
        guard text.utf8.count < 100 else { return nil }
        let words = text.split(whereSeparator: \.isWhitespace)
        guard words.last == "ago" else {
            return absolute(dateFirst(words.joined(separator: " ").uppercased()))
        }
        guard let age = TimeSpan.parse(words.dropLast().joined(separator: " ")), age >= .zero,
            age < .nanoseconds(now)
        else { return nil }
        return now - age.inNanoseconds
    }

    /// Rewrites the other forms as `YYYY-MM-DD TIME ZONE`.
    private static func dateFirst(_ whole: String) -> String {
        // `kvctl history` marks an upper bound with `<`.
        let text = whole.replacing(/^(?:<|(?:MON|TUE|WED|THU|FRI|SAT|SUN),? )/, with: "")
        func date(_ year: Substring, _ month: Substring, _ day: Substring) -> String {
            let number = months.firstIndex(of: month).map { $0 + 1 } ?? 0
            return "\(year)-\("0\(number)".suffix(2))-\("0\(day)".suffix(2))"
        }
        if let parts = text.wholeMatch(of: /([A-Z]{3}) (\d\d?) (.+) (\d{4})/) {
            return "\(date(parts.4, parts.1, parts.2)) \(parts.3)"
        }
        if let parts = text.wholeMatch(of: /(\d\d?) ([A-Z]{3}) (\d{4}) (.+)/) {
            return "\(date(parts.3, parts.2, parts.1)) \(parts.4)"
        }
        guard let parts = text.wholeMatch(of: /(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(.+)/) else {
            return text.replacing("/", with: "-")
        }
        return "\(parts.1)-\(parts.2)-\(parts.3) \(parts.4):\(parts.5):\(parts.6)"
    }

    private static func absolute(_ text: String) -> Int64? {
        let form = /(.{10})[T ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(.*)/
        guard let (_, date, minute, seconds, zone) = text.wholeMatch(of: form)?.output,
            // The parser of RFC 3339 takes February 30 for a day in March.
            let day = CivilTime.unixNanoseconds(rfc3339: "\(date)T00:00:00Z"),
            CivilTime(unixNanoseconds: day).rfc3339.hasPrefix(String(date))
        else { return nil }
        let clock = "\(date)T\(minute)\(seconds ?? ":00")".replacing(",", with: ".")
        if let offset = zone.wholeMatch(of: /([+\-][0-2]\d)(?::?([0-5]\d))?(?: [A-Z]{3,5})?/) {
            return CivilTime.unixNanoseconds(rfc3339: "\(clock)\(offset.1):\(offset.2 ?? "00")")
        }
        guard let time = CivilTime.unixNanoseconds(rfc3339: clock + "Z") else { return nil }
        return ["Z", "UTC", "GMT"].contains(zone) ? time : local(time, zone: zone)
    }

    /// Returns nil for an hour that daylight saving time skips or repeats.
    ///
    /// - Parameters:
    ///   - clock: the local date and time, read as if they were UTC.
    ///   - zone: empty, or the abbreviation that the local zone must have at that time.
    private static func local(_ clock: Int64, zone: Substring) -> Int64? {
        func rule(at seconds: Int64) -> (offset: Int64, name: String) {
            var (time, fields) = (time_t(seconds), tm())
            localtime_r(&time, &fields)
            return (Int64(fields.tm_gmtoff), fields.tm_zone.map { String(cString: $0) } ?? "")
        }
        let seconds = clock / second
        guard (0..<9_000_000_000).contains(seconds) else { return nil }
        let nearby: Set = [rule(at: seconds - 86_400).offset, rule(at: seconds + 86_400).offset]
        let fitting = nearby.filter { offset in
            let found = rule(at: seconds - offset)
            return found.offset == offset && (zone.isEmpty || zone == found.name)
        }
        return fitting.count == 1 ? fitting.first.map { clock - $0 * second } : nil
    }
}
