internal import TextFormats

extension GoValue {
    /// Parses decimal, `0x…`, `0o…`, `0b…`, or octal after a leading zero. Throws Go's error texts.
    static func unsigned(_ text: String) throws(ValueError) -> UInt64 {
        let (digits, radix) = splitRadix(text[...])
        let areDigits = digits.allSatisfy { digit in
            guard let value = digit.hexDigitValue, digit.isASCII else { return false }
            return value < radix
        }
        guard areDigits, !digits.isEmpty else { throw ValueError("parse error") }
        guard let number = UInt64(digits, radix: radix) else {
            throw ValueError("value out of range")
        }
        return number
    }
}

extension String {
    /// The items of a comma-separated list, without the spaces around them.
    var listItems: [String] {
        split(separator: ",").map { String($0).trimmingSpaces() }.filter { !$0.isEmpty }
    }
}

/// Why a flag's value is refused: the words after the colon in etcd's message.
struct ValueError: Error, Equatable {
    let reason: String
    /// How to correct the value, if `reason` does not say it.
    let advice: String?

    init(_ reason: String, advice: String? = nil) {
        self.reason = reason
        self.advice = advice
    }
}
