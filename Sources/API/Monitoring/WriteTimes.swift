import TextFormats

/// The times at which this member applied the revisions of v3 and the indices of v2. Neither store
/// has them. Older times get coarser, so the memory is bounded: a time is exact to a heartbeat
/// interval, or to 1/500 of its age.
package struct WriteTimes: Sendable {
    /// The numbers after the previous span's, up to `last`, were applied between `from` and `to`.
    /// Times are Unix milliseconds, and `from` is 0 if it is unknown.
    private struct Span {
        var last: Int64
        var from: Int64
        var to: Int64
    }

    private struct Line {
        var spans: [Span] = []
        /// The last time at which the store was seen at the last number.
        var seenAt: Int64 = 0
        var countMax = 1024

        mutating func add(_ span: Span) {
            // A store goes back if another history replaces it.
            while let newest = spans.last, newest.last >= span.last { spans.removeLast() }
            let to = max(span.to, spans.last?.to ?? 0)
            // The clock has gone back. Either time may be wrong, so one span covers both.
            var from = min(span.from, span.to)
            while let newest = spans.last, newest.to - WriteTimes.catchUp > span.to {
                from = min(from, spans.removeLast().from)
            }
            spans.append(Span(last: span.last, from: from, to: to))
            seenAt = to
            if spans.count > countMax { thin(now: to) }
        }

        private mutating func thin(now: Int64) {
            var kept: [Span] = []
            for span in spans {
                if let open = kept.last, span.to - open.from <= (now - span.to) / 500 {
                    kept[kept.count - 1] = Span(last: span.last, from: open.from, to: span.to)
                } else {
                    kept.append(span)
                }
            }
            (spans, countMax) = (kept, kept.count + 1024)
        }

        /// Returns the position of the first span that passes, or the count.
        func first(where passes: (Span) -> Bool) -> Int {
            var (low, high) = (0, spans.count)
            while low < high {
                let middle = (low + high) / 2
                if passes(spans[middle]) { high = middle } else { low = middle + 1 }
            }
            return low
        }
    }

    /// Those of v2 and of v3.
    private var lines = [Line(), Line()]
    private var newRecords: [UInt8] = []
    private var lastLookAt: Int64?
    private var resumedAt: Int64?

    /// After a pause a member can take so many milliseconds to learn what it has missed.
    private static let catchUp: Int64 = 2000
    private static let recordBytes = 25
    private static let askedMax = 200

    package init() {}

    /// Call before each `note`. Returns false for a while after the calls have paused, because the
    /// writes of that pause would get the times at which they arrive.
    mutating func hasCaughtUp(now: Int64, pauseMax: Int64) -> Bool {
        if now - (exchange(&lastLookAt, with: now) ?? now) > pauseMax { resumedAt = now }
        return resumedAt.map { !(0..<Self.catchUp).contains(now - $0) } ?? true
    }

    /// Records the present numbers of a member that is not behind its cluster.
    mutating func note(storeIndex: UInt64, revision: Int64, now: Int64) {
        note(Int64(clamping: storeIndex), line: 0, now: now)
        note(revision, line: 1, now: now)
    }

    private mutating func note(_ number: Int64, line: Int, now: Int64) {
        guard number != lines[line].spans.last?.last else { return lines[line].seenAt = now }
        let wentBack = number < lines[line].spans.last?.last ?? 0
        let span = Span(last: number, from: wentBack ? 0 : lines[line].seenAt, to: now)
        lines[line].add(span)
        if newRecords.count < 1 << 20 { newRecords += Self.record(span, line: line) }
    }

    // MARK: Records: u8 2 or 3, and i64 last, from, to

    package init(records: [UInt8]) {
        records.withUnsafeBytes { bytes in
            let size = Self.recordBytes
            for start in stride(from: 0, through: bytes.count - size, by: size) {
                let fields = [1, 9, 17].map {
                    Int64(
                        littleEndian: bytes.loadUnaligned(
                            fromByteOffset: start + $0, as: Int64.self))
                }
                let line = Int(bytes[start]) - 2
                guard lines.indices.contains(line), fields.allSatisfy({ $0 >= 0 }) else { return }
                lines[line].add(Span(last: fields[0], from: fields[1], to: fields[2]))
            }
        }
    }

    package var records: [UInt8] {
        lines.indices.flatMap { line in lines[line].spans.flatMap { Self.record($0, line: line) } }
    }

    package var recordsBytes: Int { lines.reduce(0) { $0 + $1.spans.count * Self.recordBytes } }

    /// Returns the records since the last call.
    package mutating func takeNewRecords() -> [UInt8] { exchange(&newRecords, with: []) }

    private static func record(_ span: Span, line: Int) -> [UInt8] {
        let fields = (span.last.littleEndian, span.from.littleEndian, span.to.littleEndian)
        return [UInt8(line + 2)] + withUnsafeBytes(of: fields) { Array($0) }
    }

    // MARK: `GET /v2/status/times`

    /// Answers `api=3&of=7,12` with the spans of these numbers, and `api=3&at=MILLISECONDS` with
    /// the last span that had ended by then and the one after it.
    func document(query: String) -> Document {
        var fields: [Substring: Substring] = [:]
        // This runs on the engine's thread, and a request can have a megabyte.
        let query = query.utf8.count <= Self.askedMax * 32 ? query : ""
        for pair in query.split(separator: "&").prefix(8).map({ $0.split(separator: "=") }) {
            if pair.count == 2 { fields[pair[0]] = pair[1] }
        }
        let asked = (fields["of"] ?? fields["at"] ?? "").split(separator: ",").map { Int64($0) }
        guard fields["api"] == "2" || fields["api"] == "3", !asked.contains(nil),
            (1...Self.askedMax).contains(asked.count)
        else {
            let text = "give api=2 or api=3, and at=MILLISECONDS or of= with up to 200 numbers"
            return Document(.badRequest, .json, message: text)
        }
        let line = lines[fields["api"] == "2" ? 0 : 1]
        var positions: Set<Int> = []
        for case let number? in asked {
            guard fields["of"] == nil else {
                positions.insert(line.first { $0.last >= number })
                continue
            }
            let next = line.first { $0.to > number }
            positions.formUnion([next - 1, next])
        }
        var body = JSONObject()
        body.objects(
            "spans",
            positions.filter(line.spans.indices.contains).sorted().map { position in
                var span = JSONObject()
                span.number("first", position > 0 ? line.spans[position - 1].last + 1 : 0)
                span.number("last", line.spans[position].last)
                span.number("from", line.spans[position].from)
                span.number("to", line.spans[position].to)
                return span
            })
        return Document(.ok, .jsonWithClusterID, body.bytes + [UInt8(ascii: "\n")])
    }
}
