package import NIOHTTP1

extension HTTPHeaders {
    /// Removes the spaces and tabs after each value.
    ///
    /// They are not part of the value (RFC 9110, 5.5), but NIO's decoder keeps them. So a decoded
    /// head needs this before its values are compared or parsed.
    ///
    /// A long value also keeps only its ASCII, because NIO compares the characters of a list.
    package mutating func trimValues() {
        func isSlow(_ value: String) -> Bool {
            value.utf8.count > 512 && value.utf8.contains { $0 >= 0x80 }
        }
        guard contains(where: { $0.value.utf8.last?.isBlank == true || isSlow($0.value) }) else {
            return
        }
        self = HTTPHeaders(
            map { name, value in
                let bytes = value.utf8.trimmingBlanks()
                return (
                    name,
                    isSlow(value) ? String(ascii: bytes) : String(decoding: bytes, as: UTF8.self)
                )
            })
    }
}

extension BidirectionalCollection<UInt8> {
    /// Returns the bytes without the spaces and tabs at both ends.
    func trimmingBlanks() -> SubSequence {
        var bytes = drop(while: \.isBlank)
        while bytes.last?.isBlank == true { bytes.removeLast() }
        return bytes
    }
}

extension UInt8 {
    /// HTTP allows these two bytes around a value.
    var isBlank: Bool { self == UInt8(ascii: " ") || self == UInt8(ascii: "\t") }
}
