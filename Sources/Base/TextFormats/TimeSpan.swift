/// Durations as people write them: those of Go, and also `7d`, `1d12h` and `2 hours 5 min`.
package enum TimeSpan {
    private static let units: [(seconds: Int, names: [Substring])] = [
        (1, ["s", "sec", "secs", "second", "seconds"]),
        (60, ["m", "min", "mins", "minute", "minutes"]),
        (3600, ["h", "hr", "hrs", "hour", "hours"]),
        (86_400, ["d", "day", "days"]),
        (604_800, ["w", "week", "weeks"]),
    ]

    /// Returns nil for other texts, and for a duration beyond 64 bits of nanoseconds.
    package static func parse(_ text: String) -> Duration? {
        if let duration = GoValue.duration(text) { return duration }
        var (rest, sum) = (text[...], Duration.zero)
        func take(while fits: (Character) -> Bool) -> Substring {
            let word = rest.prefix(while: fits)
            rest = rest[word.endIndex...].drop { $0 == " " }
            return word
        }
        repeat {
            let (number, name) = (take { $0.isNumber || $0 == "." }, take { $0.isLetter })
            guard let amount = GoValue.duration("\(number)s"),
                let unit = units.first(where: { $0.names.contains(name) })
            else { return nil }
            sum += amount * unit.seconds
            guard sum < .seconds(9_200_000_000) else { return nil }
        } while !rest.isEmpty
        return sum
    }
}
