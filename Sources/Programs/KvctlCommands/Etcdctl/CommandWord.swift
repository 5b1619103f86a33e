internal import V3Model

/// A command-line argument as raw bytes, so that a value with invalid UTF-8 is stored unchanged.
struct CommandWord: Equatable, Sendable, ExpressibleByStringLiteral {
    let bytes: [UInt8]

    init(bytes: [UInt8]) { self.bytes = bytes }
    init(_ text: some StringProtocol) { bytes = Array(text.utf8) }
    init(stringLiteral text: String) { self.init(text) }

    var text: String { String(decoding: bytes, as: UTF8.self) }

    /// For names and passwords, which keep bytes that are not UTF-8.
    var exactText: String { String(exactBytes: bytes) }
}
