internal import Platform

/// A time in UTC as calendar date and time of day.
///
/// Covers every Int64 count of nanoseconds since 1970 (years 1677 to 2262) and the seconds of HTTP
/// dates. Proleptic Gregorian calendar, no leap seconds.
package struct CivilTime: Equatable, Sendable {
    package var year: Int64
    /// 1...12
    package var month: Int
    /// 1...31
    package var day: Int
    /// 0...6, Sunday first
    package var weekday: Int
    package var hour: Int
    package var minute: Int
    package var second: Int
    package var nanosecond: Int

    package init(unixNanoseconds: Int64) {
        let (seconds, rest) = Self.divide(unixNanoseconds, by: 1_000_000_000)
        self.init(unixSeconds: seconds)
        nanosecond = Int(rest)
    }

    package init(unixSeconds: Int64) {
        let (days, secondOfDay) = Self.divide(unixSeconds, by: 86_400)
        // Eras of 400 years begin on March 1, which puts the leap day at a year's end.
        let (era, dayOfEra) = Self.divide(days + 719_468, by: 146_097)
        let yearOfEra =
            (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        day = Int(dayOfYear - (153 * monthFromMarch + 2) / 5 + 1)
        month = Int(monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9)
        year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
        weekday = Int(Self.divide(days + 4, by: 7).rest)
        hour = Int(secondOfDay / 3600)
        minute = Int(secondOfDay / 60 % 60)
        second = Int(secondOfDay % 60)
        nanosecond = 0
    }

    /// Divides and rounds down, so that the remainder is never negative.
    private static func divide(_ value: Int64, by divisor: Int64) -> (quotient: Int64, rest: Int64)
    {
        let (quotient, rest) = value.quotientAndRemainder(dividingBy: divisor)
        return rest < 0 ? (quotient - 1, rest + divisor) : (quotient, rest)
    }

    /// The time in Unix nanoseconds, or nil if it exceeds 64 bits.
    package var unixNanoseconds: Int64? {
        let shiftedYear = month <= 2 ? year - 1 : year
        let (era, yearOfEra) = Self.divide(shiftedYear, by: 400)
        let monthFromMarch = Int64((month + 9) % 12)
        let dayOfYear = (153 * monthFromMarch + 2) / 5 + Int64(day) - 1
        let dayOfEra = yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
        let days = era * 146_097 + dayOfEra - 719_468
        let seconds = days * 86_400 + Int64(hour * 3600 + minute * 60 + second)
        let (nanoseconds, overflow) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        let (all, more) = nanoseconds.addingReportingOverflow(Int64(nanosecond))
        return overflow || more ? nil : all
    }

    package static var now: CivilTime {
        CivilTime(unixNanoseconds: WallClock.unixNanoseconds)
    }

    /// RFC 3339 in UTC with up to nine fractional digits, without trailing zeros:
    /// `2026-11-23T10:14:27.416034679Z`. Source: `reference/client-api.md` §5.
    package var rfc3339: String { Self.string(withRFC3339) }

    /// The form of the `Date` header: `Mon, 23 Nov 2026 10:14:27 GMT`.
    package var httpDate: String { Self.string(withHTTPDate) }

    /// Calls `body` with the characters of `rfc3339`, without allocating.
    package func withRFC3339(_ body: (UnsafeRawBufferPointer) -> Void) {
        DateText.with(body) { text in
            text.add(Int(min(max(year, 0), 9999)), digits: 4)
            text.add("-", month)
            text.add("-", day)
            text.add("T", hour)
            text.add(":", minute)
            text.add(":", second)
            if nanosecond > 0 {
                var (rest, digits) = (nanosecond, 9)
                while rest.isMultiple(of: 10) { (rest, digits) = (rest / 10, digits - 1) }
                text.add(".")
                text.add(rest, digits: digits)
            }
            text.add("Z")
        }
    }

    /// Calls `body` with the characters of `httpDate`, without allocating.
    package func withHTTPDate(_ body: (UnsafeRawBufferPointer) -> Void) {
        DateText.with(body) { text in
            text.add(Self.weekdays[weekday])
            text.add(", ", day)
            text.add(" ")
            text.add(Self.months[month - 1])
            text.add(" ")
            text.add(Int(min(max(year, 0), 9999)), digits: 4)
            text.add(" ", hour)
            text.add(":", minute)
            text.add(":", second)
            text.add(" GMT")
        }
    }

    private static func string(_ write: ((UnsafeRawBufferPointer) -> Void) -> Void) -> String {
        var text = ""
        write { text = String(decoding: $0, as: UTF8.self) }
        return text
    }

    private static let weekdays: [StaticString] = [
        "Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat",
    ]
    private static let months: [StaticString] = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    /// Parses RFC 3339 as Go writes it, with any zone offset. Returns nil if the text is malformed
    /// or the time exceeds 64 bits of nanoseconds.
    package static func unixNanoseconds(rfc3339 text: some StringProtocol) -> Int64? {
        let bytes = Array(text.utf8)
        func number(_ range: Range<Int>) -> Int? {
            guard range.upperBound <= bytes.count else { return nil }
            var value = 0
            for byte in bytes[range] {
                guard (0x30...0x39).contains(byte) else { return nil }
                value = value * 10 + Int(byte - 0x30)
            }
            return value
        }
        guard bytes.count >= 20, bytes[4] == 0x2d, bytes[7] == 0x2d, bytes[10] | 0x20 == 0x74,
            bytes[13] == 0x3a, bytes[16] == 0x3a, let year = number(0..<4),
            let month = number(5..<7), let day = number(8..<10), let hour = number(11..<13),
            let minute = number(14..<16), let second = number(17..<19),
            (1...12).contains(month), (1...31).contains(day), hour < 24, minute < 60, second < 61
        else { return nil }
        var time = CivilTime(unixSeconds: 0)
        (time.year, time.month, time.day) = (Int64(year), month, day)
        (time.hour, time.minute, time.second) = (hour, minute, second)
        var cursor = 19
        if bytes[cursor] == 0x2e {
            var (scale, digits) = (100_000_000, 0)
            cursor += 1
            while cursor < bytes.count, (0x30...0x39).contains(bytes[cursor]) {
                time.nanosecond += Int(bytes[cursor] - 0x30) * scale
                (scale, digits, cursor) = (scale / 10, digits + 1, cursor + 1)
            }
            guard digits > 0 else { return nil }
        }
        guard cursor < bytes.count, let moment = time.unixNanoseconds else { return nil }
        if bytes[cursor] | 0x20 == 0x7a { return cursor + 1 == bytes.count ? moment : nil }
        guard bytes[cursor] == 0x2b || bytes[cursor] == 0x2d, bytes.count == cursor + 6,
            bytes[cursor + 3] == 0x3a, let hours = number(cursor + 1..<cursor + 3),
            let minutes = number(cursor + 4..<cursor + 6)
        else { return nil }
        let offset = Int64(hours * 3600 + minutes * 60) * 1_000_000_000
        let (result, overflows) = moment.subtractingReportingOverflow(
            bytes[cursor] == 0x2b ? offset : -offset)
        return overflows ? nil : result
    }
}

/// A date that is written on the stack.
private struct DateText {
    /// Fits both forms.
    private static let bytesMax = 40

    private let memory: UnsafeMutableRawBufferPointer
    private var count = 0

    static func with(
        _ body: (UnsafeRawBufferPointer) -> Void, _ write: (inout DateText) -> Void
    ) {
        withUnsafeTemporaryAllocation(byteCount: bytesMax, alignment: 1) { memory in
            var text = DateText(memory: memory)
            write(&text)
            body(UnsafeRawBufferPointer(rebasing: memory[..<text.count]))
        }
    }

    private init(memory: UnsafeMutableRawBufferPointer) { self.memory = memory }

    mutating func add(_ text: StaticString) {
        for i in 0..<text.utf8CodeUnitCount { memory[count + i] = text.utf8Start[i] }
        count += text.utf8CodeUnitCount
    }

    mutating func add(_ separator: StaticString, _ number: Int) {
        add(separator)
        add(number, digits: 2)
    }

    mutating func add(_ number: Int, digits: Int) {
        var rest = number
        for cursor in (count..<count + digits).reversed() {
            memory[cursor] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10)
            rest /= 10
        }
        count += digits
    }
}
