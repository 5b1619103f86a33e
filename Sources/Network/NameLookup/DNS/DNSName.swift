internal import TextFormats

/// A host or service name: labels of letters, digits, `-` and `_`. Comparison ignores letter case.
///
/// DNS allows any byte in a label. Other names are refused here: no host has them, and a dot or
/// slash inside a label would change the meaning of the printed name.
package struct DNSName: Sendable, CustomStringConvertible {
    package let labels: [String]

    static let labelBytesMax = 63
    /// The limit of the encoded name, with length bytes and the final zero.
    static let bytesMax = 255

    /// Returns nil if the name is invalid. A trailing dot is allowed.
    package init?(_ text: String) {
        var parts = text.split(separator: ".", omittingEmptySubsequences: false)
        if parts.count > 1, parts.last == "" { parts.removeLast() }
        self.init(labels: parts.map(String.init))
    }

    /// - Parameter admitsSlash: for the alias of a reverse name (RFC 2317), which is never printed.
    package init?(labels: [String], admitsSlash: Bool = false) {
        let lengths = labels.map(\.utf8.count)
        let isFine = labels.allSatisfy { label in
            label.utf8.allSatisfy {
                $0.isASCIIAlphanumeric || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: "_")
                    || (admitsSlash && $0 == UInt8(ascii: "/"))
            }
        }
        guard isFine, lengths.allSatisfy({ 1...Self.labelBytesMax ~= $0 }),
            lengths.reduce(1, { $0 + $1 + 1 }) <= Self.bytesMax
        else { return nil }
        self.labels = labels
    }

    package var isRoot: Bool { labels.isEmpty }

    /// The name without a trailing dot.
    package var description: String { labels.joined(separator: ".") }
}

extension DNSName: Equatable {
    package static func == (a: DNSName, b: DNSName) -> Bool {
        a.description.lowercased() == b.description.lowercased()
    }
}
