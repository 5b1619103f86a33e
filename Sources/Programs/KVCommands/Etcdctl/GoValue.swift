/// Values of flags, as Go's `strconv` and `time` read them.
enum GoValue {
    static func bool(_ text: String) -> Bool? {
        switch text {
        case "1", "t", "T", "true", "TRUE", "True": true
        case "0", "f", "F", "false", "FALSE", "False": false
        default: nil
        }
    }

    /// Parses an integer in Go's literal syntax: `0x1f`, `0b1`, `0o17`, `017`, `1_000`.
    static func integer(_ text: String) -> Int? {
        var digits = text[...]
        let isNegative = digits.hasPrefix("-")
        if isNegative || digits.hasPrefix("+") { digits.removeFirst() }
        var radix = 10
        let lowered = digits.lowercased()
        for (prefix, base) in [("0x", 16), ("0b", 2), ("0o", 8)] where lowered.hasPrefix(prefix) {
            (radix, digits) = (base, digits.dropFirst(2))
        }
        if radix == 10, digits.count > 1, digits.hasPrefix("0") {
            (radix, digits) = (8, digits.dropFirst())
        }
        if digits.contains("_") {
            // An underscore is valid only between digits or after a prefix.
            guard !digits.hasSuffix("_"), !digits.contains("__"),
                radix != 10 || !digits.hasPrefix("_")
            else { return nil }
            digits = digits.replacing("_", with: "")
        }
        guard let first = digits.utf8.first, first != UInt8(ascii: "-"), first != UInt8(ascii: "+")
        else { return nil }
        return Int((isNegative ? "-" : "") + digits, radix: radix)
    }

    /// Parses durations such as `1h2m3.5s`, `300ms`, `-1s` and `0`.
    static func duration(_ text: String) -> Duration? {
        var rest = text[...]
        let isNegative = rest.hasPrefix("-")
        if isNegative || rest.hasPrefix("+") { rest.removeFirst() }
        if rest == "0" { return .zero }
        guard !rest.isEmpty else { return nil }
        var nanoseconds = 0.0
        while !rest.isEmpty {
            let number = rest.prefix { $0.isASCII && $0.isNumber || $0 == "." }
            // Swift wants digits on both sides of a point.
            let whole = "0\(number)" + (number.hasSuffix(".") ? "0" : "")
            guard number.contains(where: \.isNumber), let amount = Double(whole) else {
                return nil
            }
            rest = rest.dropFirst(number.count)
            let unit = rest.prefix { !$0.isNumber && $0 != "." }
            guard let factor = units[String(unit)] else { return nil }
            nanoseconds += amount * factor
            rest = rest.dropFirst(unit.count)
        }
        guard nanoseconds < 9.2e18 else { return nil }
        return .nanoseconds(Int64(isNegative ? -nanoseconds : nanoseconds))
    }

    private static let units: [String: Double] = [
        "ns": 1, "us": 1e3, "µs": 1e3, "μs": 1e3, "ms": 1e6, "s": 1e9, "m": 60e9, "h": 3600e9,
    ]
}
