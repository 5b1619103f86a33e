/// Another server's page in the text format of Prometheus.
package struct MetricsText {
    private let lines: [Substring]

    package init(_ bytes: [UInt8]) {
        lines = String(decoding: bytes, as: UTF8.self).utf8.split(separator: UInt8(ascii: "\n"))
            .map(Substring.init)
    }

    /// - Parameter series: the name, and its labels as the page has them.
    package func value(of series: String) -> Double? {
        let start = "\(series) ".utf8
        let text = lines.first { $0.utf8.starts(with: start) }?.utf8.dropFirst(start.count)
        return text.flatMap { Double(Substring($0)) }.flatMap { $0.isFinite ? $0 : nil }
    }

    /// Returns nil for a number that the page may have rounded.
    package func count(of series: String) -> UInt64? {
        value(of: series).flatMap { $0 < 0x1p53 ? UInt64(exactly: $0) : nil }
    }
}
