/// Reads the parts of a stream without copying. If a part is incomplete, `isShort` is set, and the
/// caller reads it again when more bytes have come.
struct PieceReader {
    private let bytes: UnsafeRawBufferPointer
    /// Whether the bytes stay valid until the jobs of their piece have ended.
    let isKept: Bool
    private(set) var offset: Int
    private var problem = Problem.none

    private enum Problem {
        case none, short, bad
    }

    init(_ bytes: UnsafeRawBufferPointer, from offset: Int, isKept: Bool) {
        (self.bytes, self.offset, self.isKept) = (bytes, offset, isKept)
    }

    var isFine: Bool { problem == .none }
    /// Whether the part continues after the available bytes.
    var isShort: Bool { problem == .short }
    /// Whether a number or size is invalid.
    var isBad: Bool { problem == .bad }

    var rest: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[offset...]) }

    mutating func skip(_ count: Int) { offset += count }

    mutating func fail() { note(.bad) }

    /// Keeps the first problem, because what follows it is meaningless.
    private mutating func note(_ new: Problem) {
        if problem == .none { problem = new }
    }

    @inline(__always)
    mutating func byte() -> UInt8 {
        guard offset < bytes.count else {
            note(.short)
            return 0
        }
        defer { offset += 1 }
        return bytes[offset]
    }

    @inline(__always)
    mutating func varint() -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while true {
            guard offset < bytes.count else {
                note(.short)
                return 0
            }
            let byte = bytes[offset]
            offset += 1
            guard shift < 63 || (shift == 63 && byte < 2) else {
                note(.bad)
                return 0
            }
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
            shift += 7
        }
    }

    @inline(__always)
    mutating func zigzag() -> Int64 {
        let raw = varint()
        return Int64(bitPattern: raw >> 1) ^ -Int64(bitPattern: raw & 1)
    }

    @inline(__always)
    mutating func sized() -> UnsafeRawBufferPointer {
        let count = varint()
        guard count <= UInt64(StateFormat.bytesMax) else {
            note(.bad)
            return UnsafeRawBufferPointer(rebasing: bytes[..<0])
        }
        guard Int(count) <= bytes.count - offset else {
            note(.short)
            return UnsafeRawBufferPointer(rebasing: bytes[..<0])
        }
        defer { offset += Int(count) }
        return UnsafeRawBufferPointer(rebasing: bytes[offset..<(offset + Int(count))])
    }
}
