/// Formats durations like Go: `1h2m3.5s`, `434.746026ms`, `17µs`, `0s`.
enum GoDuration {
    /// A negative duration counts as zero.
    static func text(nanoseconds: Int64) -> String {
        switch nanoseconds {
        case ...0: return "0s"
        case ..<1000: return "\(nanoseconds)ns"
        case ..<1_000_000: return decimal(nanoseconds, unit: 1000) + "µs"
        case ..<1_000_000_000: return decimal(nanoseconds, unit: 1_000_000) + "ms"
        default: break
        }
        let (minutes, rest) = nanoseconds.quotientAndRemainder(dividingBy: 60_000_000_000)
        return (minutes >= 60 ? "\(minutes / 60)h" : "") + (minutes > 0 ? "\(minutes % 60)m" : "")
            + decimal(rest, unit: 1_000_000_000) + "s"
    }

    /// Returns `value / unit` without trailing zeros. `unit` is a power of ten.
    private static func decimal(_ value: Int64, unit: Int64) -> String {
        // The leading 1 of `unit` keeps the fraction's leading zeros.
        var fraction = String(unit + value % unit).dropFirst()
        while fraction.last == "0" { fraction.removeLast() }
        return "\(value / unit)" + (fraction.isEmpty ? "" : ".\(fraction)")
    }
}
