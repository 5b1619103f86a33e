internal import V3Model

/// The union of key ranges, as sorted spans that neither overlap nor touch.
struct KeyCover: Sendable {
    private struct Span {
        let first: [UInt8]
        /// The first key after the span. nil if the span has no end.
        var end: [UInt8]?

        func reaches(_ key: [UInt8]) -> Bool { end?.lexicographicallyPrecedes(key) != true }
    }

    private var spans: [Span] = []

    init(_ ranges: [KeyRange] = []) {
        let sorted = ranges.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        for range in sorted where !range.isEmpty {
            let end = range.isOpenEnded ? nil : range.isSingleKey ? range.key + [0] : range.end
            guard let last = spans.last, last.reaches(range.key) else {
                spans.append(Span(first: range.key, end: end))
                continue
            }
            if end.map(last.reaches) != true { spans[spans.count - 1].end = end }
        }
    }

    /// Whether the cover has every key of `range`. An empty range counts as its first key.
    func contains(_ range: KeyRange) -> Bool {
        guard let span = lastSpan(notAfter: range.key) else { return false }
        guard let end = span.end else { return true }
        return !range.isOpenEnded && range.key.lexicographicallyPrecedes(end)
            && span.reaches(range.end)
    }

    private func lastSpan(notAfter key: [UInt8]) -> Span? {
        var (low, high) = (0, spans.count)
        while low < high {
            let middle = (low + high) / 2
            if key.lexicographicallyPrecedes(spans[middle].first) {
                high = middle
            } else {
                low = middle + 1
            }
        }
        return low > 0 ? spans[low - 1] : nil
    }
}
