/// Percent-encoding for URLs and forms.
package enum PercentEncoding {
    /// Encodes a path. Keeps slashes, and escapes all unsafe bytes including invalid UTF-8.
    package static func path(_ bytes: some Sequence<UInt8>) -> String {
        encode(bytes) { isPlain($0) || pathBytes.contains($0) }
    }

    /// Resolves empty, `.` and `..` path elements, as servers expect. Keeps a trailing slash.
    package static func canonicalPath(_ path: [UInt8]) -> [UInt8] {
        let slash = UInt8(ascii: "/")
        var elements: [ArraySlice<UInt8>] = []
        for element in path.split(separator: slash) {
            switch String(decoding: element, as: UTF8.self) {
            case ".": continue
            case "..": _ = elements.popLast()
            default: elements.append(element)
            }
        }
        guard !elements.isEmpty else { return [slash] }
        let joined = elements.reduce(into: [UInt8]()) { $0 += [slash] + $1 }
        return path.last == slash ? joined + [slash] : joined
    }

    /// Encodes a name or a value for a query or a form.
    package static func field(_ bytes: some Sequence<UInt8>) -> String {
        encode(bytes) { isPlain($0) || $0 == space }.replacing(" ", with: "+")
    }

    /// Encodes a value for a body, and escapes only the bytes that have a meaning there.
    static func shortest(_ bytes: [UInt8]) -> [UInt8] {
        escape(bytes) { !formMarks.contains($0) }
    }

    private static let formMarks = Set("%&+;".utf8)

    private static let space = UInt8(ascii: " ")

    private static let pathBytes = Set("/$&+,:;=@".utf8)

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: plainMarks.contains(byte)
        }
    }

    private static let plainMarks = Set("-._~".utf8)

    private static func encode(
        _ bytes: some Sequence<UInt8>, _ isKept: (UInt8) -> Bool
    ) -> String {
        String(decoding: escape(bytes, isKept), as: UTF8.self)
    }

    private static func escape(
        _ bytes: some Sequence<UInt8>, _ isKept: (UInt8) -> Bool
    ) -> [UInt8] {
        let digits = Array("0123456789ABCDEF".utf8)
        var encoded: [UInt8] = []
        for byte in bytes {
            if isKept(byte) {
                encoded.append(byte)
            } else {
                encoded += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
            }
        }
        return encoded
    }
}

/// The parameters of a request, in order, for its query or its body.
package struct FormFields: Sendable {
    private var fields: [(name: String, value: [UInt8])] = []

    package init() {}

    package var isEmpty: Bool { fields.isEmpty }

    package mutating func add(_ name: String, _ value: some Sequence<UInt8>) {
        fields.append((name, Array(value)))
    }

    package mutating func add(_ name: String, _ value: String) { add(name, value.utf8) }

    package mutating func add(_ name: String, _ value: some BinaryInteger) {
        add(name, String(value))
    }

    package var encoded: String {
        fields.map { "\($0.name)=\(PercentEncoding.field($0.value))" }.joined(separator: "&")
    }
}
