/// The target of a request line (`/v2/keys/a%20b?wait=true`), split and decoded.
///
/// The views point into the request line or into the memory given to `parse`. They are valid as
/// long as both.
package struct RequestTarget {
    /// Percent-decoded, not cleaned.
    package var path: UnsafeRawBufferPointer
    /// The part after the first `?`, not decoded; empty if there is none.
    package var query: UnsafeRawBufferPointer
    /// Whether the cleaned path differs from `path`. Then the answer is a redirection.
    package var needsCleaning: Bool

    /// Returns nil if the target is not a path, or has a broken percent escape.
    package static func parse(
        _ line: UnsafeRawBufferPointer, scratch: inout ByteWriter
    ) -> RequestTarget? {
        guard let start = pathStart(line) else { return nil }
        let target = UnsafeRawBufferPointer(rebasing: line[start...])
        let end = ByteSearch.first(UInt8(ascii: "?"), in: target) ?? target.count
        let query = UnsafeRawBufferPointer(rebasing: target[min(end + 1, target.count)...])
        var path = UnsafeRawBufferPointer(rebasing: target[..<end])
        if ByteSearch.first(UInt8(ascii: "%"), in: path) != nil {
            guard let decoded = PercentCoding.decodePath(path, into: &scratch) else { return nil }
            path = decoded
        }
        if path.isEmpty { path = slash }
        return RequestTarget(path: path, query: query, needsCleaning: !PathCleaner.isClean(path))
    }

    /// Returns the start of the path, which is after `http://host` in an absolute target.
    private static func pathStart(_ line: UnsafeRawBufferPointer) -> Int? {
        guard let first = line.first else { return nil }
        if first == UInt8(ascii: "/") { return 0 }
        for scheme: StaticString in ["http://", "https://"]
        where ByteSearch.hasPrefix(line, scheme) {
            var offset = scheme.utf8CodeUnitCount
            while offset < line.count, line[offset] != UInt8(ascii: "/"),
                line[offset] != UInt8(ascii: "?")
            {
                offset += 1
            }
            return offset
        }
        return nil
    }

    private static var slash: UnsafeRawBufferPointer {
        let text: StaticString = "/"
        return UnsafeRawBufferPointer(start: text.utf8Start, count: 1)
    }
}

/// Percent escapes of paths and forms. Source: `reference/client-api.md` §1 and §2.
package enum PercentCoding {
    /// Returns the value of a hex digit, or 16 for any other byte.
    @inline(__always)
    static func nibble(_ byte: UInt8) -> UInt8 {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): byte - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): byte - UInt8(ascii: "A") + 10
        default: 16
        }
    }

    /// Returns the offset of the first `%` without two hex digits, or nil if there is none.
    package static func firstBroken(_ text: UnsafeRawBufferPointer) -> Int? {
        var offset = 0
        while let hit = ByteSearch.first(
            UInt8(ascii: "%"), in: UnsafeRawBufferPointer(rebasing: text[offset...]))
        {
            offset += hit
            guard offset + 2 < text.count, nibble(text[offset + 1]) < 16,
                nibble(text[offset + 2]) < 16
            else { return offset }
            offset += 3
        }
        return nil
    }

    /// Returns nil if an escape is broken. In a path, `+` is a plus.
    static func decodePath(
        _ text: UnsafeRawBufferPointer, into scratch: inout ByteWriter
    ) -> UnsafeRawBufferPointer? {
        guard firstBroken(text) == nil else { return nil }
        return decode(text, plusIsSpace: false, into: &scratch)
    }

    /// In a form, `+` is a space. All escapes must have been checked with `firstBroken`.
    package static func decodeForm(
        _ text: UnsafeRawBufferPointer, into scratch: inout ByteWriter
    ) -> UnsafeRawBufferPointer {
        decode(text, plusIsSpace: true, into: &scratch)
    }

    /// The caller has reserved the memory, so that views of earlier results stay valid.
    private static func decode(
        _ text: UnsafeRawBufferPointer, plusIsSpace: Bool, into scratch: inout ByteWriter
    ) -> UnsafeRawBufferPointer {
        let start = scratch.count
        var offset = 0
        while offset < text.count {
            var byte = text[offset]
            offset += 1
            if byte == UInt8(ascii: "%"), offset + 1 < text.count {
                byte = nibble(text[offset]) << 4 | nibble(text[offset + 1])
                offset += 2
            } else if byte == UInt8(ascii: "+"), plusIsSpace {
                byte = UInt8(ascii: " ")
            }
            scratch.append(byte)
        }
        return UnsafeRawBufferPointer(rebasing: scratch.bytes[start...])
    }
}
