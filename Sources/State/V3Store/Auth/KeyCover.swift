internal import V3Model

/// The union of key ranges, as sorted spans that neither overlap nor touch.
struct KeyCover: Sendable {
    struct Span {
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

    func span(containing key: some ContiguousKey) -> Span? {
        lastSpan(notAfter: key).flatMap {
            $0.end.map { ByteOrder.compare(key, $0) < 0 } ?? true ? $0 : nil
        }
    }

    private func lastSpan(notAfter key: some ContiguousKey) -> Span? {
        var (low, high) = (0, spans.count)
        while low < high {
            let middle = (low + high) / 2
            if ByteOrder.compare(key, spans[middle].first) < 0 {
                high = middle
            } else {
                low = middle + 1
            }
        }
        return low > 0 ? spans[low - 1] : nil
    }
}
