internal import Foundation

/// Parses the API's RFC 3339 timestamps, such as `2026-11-23T10:14:27.416034679Z`.
enum Timestamp {
    /// Returns nil if `text` is not a valid timestamp.
    static func date(_ text: String) -> Date? {
        let pattern = /(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(\.\d{1,9})?(Z|[+-]\d\d:\d\d)/
        guard let match = text.wholeMatch(of: pattern) else { return nil }
        guard let year = Int(match.1), let month = Int(match.2), let day = Int(match.3),
            let hour = Int(match.4), let minute = Int(match.5), let second = Int(match.6),
            (1...12).contains(month), (1...31).contains(day), hour < 24, minute < 60, second < 61
        else { return nil }
        let days = daysSince1970(year, month, day)
        let seconds = ((days * 24 + hour) * 60 + minute) * 60 + second - offset(match.8)
        let fraction = match.7.flatMap { Double("0\($0)") } ?? 0
        return Date(timeIntervalSince1970: Double(seconds) + fraction)
    }

    private static func offset(_ zone: Substring) -> Int {
        guard zone != "Z", let hours = Int(zone.dropFirst().prefix(2)),
            let minutes = Int(zone.suffix(2))
        else { return 0 }
        return (hours * 60 + minutes) * (zone.hasPrefix("-") ? -60 : 60)
    }

    /// Years begin in March here, so that the leap day is the last one.
    private static func daysSince1970(_ year: Int, _ month: Int, _ day: Int) -> Int {
        let (year, month) = month > 2 ? (year, month - 3) : (year - 1, month + 9)
        let leapDays = year / 4 - year / 100 + year / 400
        return year * 365 + leapDays + (month * 153 + 2) / 5 + day - 1 - 719_468
    }
}
