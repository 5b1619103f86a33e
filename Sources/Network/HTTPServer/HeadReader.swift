internal import Glibc

/// Reads the lines of a request's head. Each has to end with CR LF.
struct HeadReader {
    private let bytes: UnsafeRawBufferPointer
    private(set) var offset = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// Returns the next line without its end. Returns nil if it does not end with CR LF.
    @inline(__always)
    mutating func nextLine() -> UnsafeRawBufferPointer? {
        let rest = UnsafeRawBufferPointer(rebasing: bytes[offset...])
        guard let end = Self.first(UInt8(ascii: "\n"), in: rest), end > 0,
            rest[end - 1] == UInt8(ascii: "\r")
        else { return nil }
        offset += end + 1
        return UnsafeRawBufferPointer(rebasing: rest[..<(end - 1)])
    }

    /// Splits a header line. Returns nil if it has no name.
    @inline(__always)
    static func field(
        in line: UnsafeRawBufferPointer
    ) -> (name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer)? {
        guard let colon = first(UInt8(ascii: ":"), in: line), colon > 0 else { return nil }
        var (start, end) = (colon + 1, line.count)
        while start < end, line[start] == UInt8(ascii: " ") { start += 1 }
        while start < end, line[end - 1] == UInt8(ascii: " ") { end -= 1 }
        return (
            UnsafeRawBufferPointer(rebasing: line[..<colon]),
            UnsafeRawBufferPointer(rebasing: line[start..<end])
        )
    }

    @inline(__always)
    static func first(_ byte: UInt8, in bytes: UnsafeRawBufferPointer) -> Int? {
        guard let base = bytes.baseAddress, bytes.count > 0,
            let hit = memchr(base, Int32(byte), bytes.count)
        else { return nil }
        return UnsafeRawPointer(hit) - base
    }
}
