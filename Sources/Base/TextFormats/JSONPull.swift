/// Reads a JSON document piece by piece without copying it or building a tree, for large documents
/// of known shape.
///
/// No input traps. After the first fault, all reads return nothing.
package struct JSONPull {
    private var scanner: JSONScanner
    package private(set) var fault: Fault?

    package struct Fault: Error, Equatable {
        package var expected: StaticString
        package var offset: Int

        package static func == (a: Fault, b: Fault) -> Bool {
            a.offset == b.offset && "\(a.expected)" == "\(b.expected)"
        }
    }

    package init(_ bytes: UnsafeRawBufferPointer) { scanner = JSONScanner(bytes) }

    package var offset: Int { scanner.offset }

    /// Continues at an earlier value of `offset`, of any reader of this document.
    package mutating func move(to offset: Int) { scanner.offset = offset }

    package var isFine: Bool { fault == nil }

    package mutating func fail(_ expected: StaticString) {
        if fault == nil { fault = Fault(expected: expected, offset: offset) }
    }

    /// Returns the next byte that is no white space, or 0 at the end.
    package mutating func peek() -> UInt8 {
        scanner.skipSpace()
        return scanner.next ?? 0
    }

    /// Skips `byte` if it is next, and returns whether it was.
    package mutating func take(_ byte: Character) -> Bool {
        guard isFine, let wanted = byte.asciiValue, peek() == wanted else { return false }
        scanner.offset += 1
        return true
    }

    package mutating func expect(_ byte: Character, _ what: StaticString) {
        if isFine, !take(byte) { fail(what) }
    }

    package mutating func takeNull() -> Bool { takeWord("null") }

    package mutating func bool() -> Bool {
        if takeWord("true") { return true }
        if !takeWord("false") { fail("true or false") }
        return false
    }

    private mutating func takeWord(_ word: StaticString) -> Bool {
        guard isFine, peek() != 0 else { return false }
        var ahead = scanner
        guard ahead.skip(word: word) else { return false }
        scanner = ahead
        return true
    }

    /// Reads a whole number that is not negative.
    package mutating func unsigned() -> UInt64 {
        guard isFine, peek().isASCIIDigit else {
            fail("a number")
            return 0
        }
        var value: UInt64 = 0
        while let digit = scanner.next, digit.isASCIIDigit {
            let (tens, over) = value.multipliedReportingOverflow(by: 10)
            let (sum, more) = tens.addingReportingOverflow(UInt64(digit - 0x30))
            if over || more {
                fail("a smaller number")
                return 0
            }
            value = sum
            scanner.offset += 1
        }
        return value
    }

    package mutating func signed() -> Int64 {
        let isNegative = take("-")
        let value = Int64(clamping: unsigned())
        return isNegative ? -value : value
    }

    // MARK: Strings

    /// The size of the next string, if each escape counts as one byte.
    package var stringBytesMin: Int {
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        var (ahead, count) = (scanner, 0)
        ahead.skipSpace()
        guard ahead.skip(quote) else { return 0 }
        while true {
            count += ahead.skip { $0 != quote && $0 != backslash }.count
            guard ahead.skip(backslash), let letter = ahead.next else { return count }
            let escapeBytes = letter == UInt8(ascii: "u") ? 5 : 1
            ahead.offset = min(ahead.offset + escapeBytes, ahead.bytes.count)
            count += 1
        }
    }

    /// Reads a string into `text`, and decodes its escapes.
    package mutating func string(into text: inout [UInt8]) {
        text.removeAll(keepingCapacity: true)
        expect("\"", "a string")
        guard isFine else { return }
        do { try scanner.string(into: &text, isStrict: false) } catch {
            switch error {
            case .end, .controlCharacter: fail("the end of a string")
            case .unknownEscape: fail("an escape that JSON has")
            case .badHexDigit: fail("four hex digits")
            }
        }
    }

    // MARK: Skipped values

    /// Skips one value of any kind and depth.
    package mutating func skip() {
        var depth = 0
        repeat {
            switch peek() {
            case 0x7b, 0x5b:
                depth += 1
                scanner.offset += 1
            case 0x7d, 0x5d:
                depth -= 1
                scanner.offset += 1
            case 0x22: skipString()
            case 0x2c,
                0x3a where depth > 0:
                scanner.offset += 1
            case 0: return fail("a value")
            default:
                if scanner.skip(while: Self.isPlain).isEmpty { return fail("a value") }
            }
        } while isFine && depth > 0
        if depth < 0 { fail("a value") }
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2b, 0x2d, 0x2e: true
        default: false
        }
    }

    private mutating func skipString() {
        scanner.offset += 1
        while let byte = scanner.next {
            switch byte {
            case 0x22:
                scanner.offset += 1
                return
            case 0x5c: scanner.offset += 2
            default: scanner.offset += 1
            }
        }
        fail("the end of a string")
    }

    // MARK: Objects

    /// Reads the name of an open object's next field, with its comma and colon. Returns false at
    /// the end of the object, and skips its brace.
    package mutating func nextField(_ name: inout [UInt8]) -> Bool {
        guard isFine else { return false }
        if take("}") { return false }
        _ = take(",")
        string(into: &name)
        expect(":", "a colon")
        return isFine
    }
}
