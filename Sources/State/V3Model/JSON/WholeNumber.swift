internal import TextFormats

/// A JSON number without a fraction, such as `12`, `-12.0` or `1.2e1`. It is read exactly, because
/// revisions and IDs need all 64 bits.
struct WholeNumber {
    private let isNegative: Bool
    private let magnitude: UInt64

    /// nil if `text` is no number, has a fraction, or needs more than 64 bits.
    init?(_ text: [UInt8]) {
        var rest = text[...]
        isNegative = rest.skip("-")
        var digits = Array(rest.digits())
        guard !digits.isEmpty else { return nil }
        var exponent = 0
        if rest.skip(".") {
            let fraction = rest.digits()
            guard !fraction.isEmpty else { return nil }
            digits += fraction
            exponent = -fraction.count
        }
        if rest.skip("e") || rest.skip("E") {
            guard let written = Int16(String(decoding: rest, as: UTF8.self)) else { return nil }
            (exponent, rest) = (exponent + Int(written), [])
        }
        guard rest.isEmpty, let magnitude = Self.value(of: digits, exponent: exponent) else {
            return nil
        }
        self.magnitude = magnitude
    }

    private static func value(of digits: [UInt8], exponent: Int) -> UInt64? {
        let zero = UInt8(ascii: "0")
        guard digits.suffix(max(0, -exponent)).allSatisfy({ $0 == zero }) else { return nil }
        // Twenty more zeros overflow any number but zero.
        let zeros = repeatElement(zero, count: min(20, max(0, exponent)))
        var value: UInt64 = 0
        for digit in digits.dropLast(max(0, -exponent)) + zeros {
            let (tens, isOver) = value.multipliedReportingOverflow(by: 10)
            let (sum, isSumOver) = tens.addingReportingOverflow(UInt64(digit - zero))
            guard !isOver, !isSumOver else { return nil }
            value = sum
        }
        return value
    }

    /// Returns the number as a varint's bits; nil if it is out of the type's range.
    func varint<Number: FixedWidthInteger>(as type: Number.Type) -> UInt64? {
        let limit = isNegative ? Number.min.magnitude : Number.max.magnitude
        guard magnitude <= limit else { return nil }
        return isNegative ? 0 &- magnitude : magnitude
    }
}

extension ArraySlice<UInt8> {
    fileprivate mutating func skip(_ symbol: Unicode.Scalar) -> Bool {
        guard first == UInt8(ascii: symbol) else { return false }
        removeFirst()
        return true
    }

    fileprivate mutating func digits() -> Self {
        let digits = prefix(while: \.isASCIIDigit)
        removeFirst(digits.count)
        return digits
    }
}
