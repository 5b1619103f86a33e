/// Reads a message from its start. Methods return nil if it ends too early or is malformed.
struct DNSReader {
    private let bytes: [UInt8]
    var position = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    mutating func u8() -> UInt8? {
        guard position < bytes.count else { return nil }
        defer { position += 1 }
        return bytes[position]
    }

    mutating func u16() -> UInt16? {
        guard let high = u8(), let low = u8() else { return nil }
        return UInt16(high) << 8 | UInt16(low)
    }

    mutating func read(_ count: Int) -> [UInt8]? {
        guard let end = end(after: count) else { return nil }
        defer { position = end }
        return Array(bytes[position..<end])
    }

    mutating func skip(_ count: Int) -> Bool { read(count) != nil }

    /// Returns the position `count` bytes from here, or nil if it is past the end.
    func end(after count: Int) -> Int? {
        count <= bytes.count - position ? position + count : nil
    }

    /// Reads a name that may be compressed. Each pointer must lead to a position before the current
    /// piece, which excludes loops.
    mutating func name(admitsSlash: Bool = false) -> DNSName? {
        var labels: [String] = []
        var length = 1
        var pieceStart = position
        var end: Int?
        while let first = u8() {
            switch first {
            case 0:
                position = end ?? position
                return DNSName(labels: labels, admitsSlash: admitsSlash)
            case 1...63:
                guard let label = read(Int(first)) else { return nil }
                length += label.count + 1
                guard length <= DNSName.bytesMax else { return nil }
                labels.append(String(decoding: label, as: UTF8.self))
            case 0xC0...0xFF:
                guard let low = u8() else { return nil }
                let target = Int(first & 0x3F) << 8 | Int(low)
                guard target < pieceStart else { return nil }
                end = end ?? position
                (position, pieceStart) = (target, target)
            default: return nil
            }
        }
        return nil
    }
}
