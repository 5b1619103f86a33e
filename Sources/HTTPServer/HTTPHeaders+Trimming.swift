package import NIOHTTP1

extension HTTPHeaders {
    /// Removes the spaces and tabs after each value.
    ///
    /// They are not part of the value (RFC 9110, 5.5), but NIO's decoder keeps them. So a decoded
    /// head needs this before its values are compared or parsed.
    package mutating func trimValues() {
        guard contains(where: { $0.value.utf8.last?.isBlank == true }) else { return }
        self = HTTPHeaders(map { ($0.name, Self.trimmed($0.value)) })
    }

    private static func trimmed(_ value: String) -> String {
        var bytes = value.utf8[...]
        while bytes.last?.isBlank == true { bytes.removeLast() }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension UInt8 {
    /// HTTP allows these two bytes around a value.
    var isBlank: Bool { self == UInt8(ascii: " ") || self == UInt8(ascii: "\t") }
}
