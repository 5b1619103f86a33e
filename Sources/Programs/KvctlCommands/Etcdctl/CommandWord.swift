internal import V3Model

/// A command-line argument as raw bytes, so that a value with invalid UTF-8 is stored unchanged.
package struct CommandWord: Equatable, Sendable, ExpressibleByStringLiteral {
    package let bytes: [UInt8]

    package init(bytes: [UInt8]) { self.bytes = bytes }
    package init(_ text: some StringProtocol) { bytes = Array(text.utf8) }
    package init(stringLiteral text: String) { self.init(text) }

    package var text: String { String(decoding: bytes, as: UTF8.self) }

    /// For names and passwords, which keep bytes that are not UTF-8.
    package var exactText: String { String(exactBytes: bytes) }
}
