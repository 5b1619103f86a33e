/// Turns a client's bytes into ASCII, which is quick to compare: see `cut(toBytes:)`.
extension String {
    /// Puts a question mark in the place of each other byte.
    init(ascii bytes: some Sequence<UInt8>) {
        self.init(decoding: bytes.map { $0 < 0x80 ? $0 : UInt8(ascii: "?") }, as: UTF8.self)
    }

    /// A request's target in ASCII. The usual one is not copied.
    package var escapedTarget: String {
        utf8.contains { $0 >= 0x80 } ? String(escapingTarget: utf8) : self
    }

    /// Escapes the bytes that a request line cannot hold.
    package init(escapingTarget bytes: some Sequence<UInt8>) {
        func digit(_ value: UInt8) -> UInt8 { value + (value < 10 ? 0x30 : 0x57) }
        var text: [UInt8] = []
        for byte in bytes {
            if (0x21...0x7E).contains(byte) {
                text.append(byte)
            } else {
                text.append(UInt8(ascii: "%"))
                text.append(digit(byte >> 4))
                text.append(digit(byte & 15))
            }
        }
        self.init(decoding: text, as: UTF8.self)
    }
}
