/// Parses flag values as Go's `strconv` and `time` do. Each function returns nil for invalid text.
package enum GoValue {
    package static func bool(_ text: String) -> Bool? {
        switch text {
        case "1", "t", "T", "true", "TRUE", "True": true
        case "0", "f", "F", "false", "FALSE", "False": false
        default: nil
        }
    }

    /// Parses an integer in Go's literal syntax: `0x1f`, `0b1`, `0o17`, `017`, `1_000`.
    package static func integer(_ text: String) -> Int? {
        let isNegative = text.hasPrefix("-")
        var (digits, radix) = splitRadix(text.dropFirst(isNegative || text.hasPrefix("+") ? 1 : 0))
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

    /// Splits an unsigned literal after its prefix: `0x`, `0o`, `0b`, or `0` for octal.
    package static func splitRadix(_ text: Substring) -> (digits: Substring, radix: Int) {
        switch text.prefix(2).lowercased() {
        case "0x": (text.dropFirst(2), 16)
        case "0o": (text.dropFirst(2), 8)
        case "0b": (text.dropFirst(2), 2)
        default: text.count > 1 && text.hasPrefix("0") ? (text.dropFirst(), 8) : (text, 10)
        }
    }

    /// Parses durations such as `1h2m3.5s`, `300ms`, `-1s` and `0`.
    package static func duration(_ text: String) -> Duration? {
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
