import TextFormats
import V3Model
import V3Store

/// Tells which keys fill a v3 store: their sizes by prefix, the largest first.
struct PrefixSizes {
    private struct Row {
        var prefix: [UInt8] = []
        var keyCount = 0
        /// The size of the newest versions.
        var keyBytes = 0
        /// The size of all versions and deletions since the compaction.
        var bytes = 0

        var historyBytes: Int { bytes - keyBytes }
    }

    /// Enough for the resources of Kubernetes, such as `/registry/pods/`.
    static let defaultDepth = 2

    private let rows: [Row]

    /// - Parameter depth: a prefix ends with at most so many slashes after `start`. A slash at the
    ///   beginning does not count.
    init(_ keys: RevisionView, below start: [UInt8] = [], depth: Int = defaultDepth) {
        func prefix(of key: ArraySlice<UInt8>) -> [UInt8] {
            let slashes = key.indices.dropFirst(start.count + 1).lazy.filter { key[$0] == 0x2f }
            var end = key.startIndex + max(start.count, key.first == 0x2f ? 1 : 0)
            for slash in slashes.prefix(depth) { end = slash + 1 }
            return Array(key[..<end])
        }
        var rows: [[UInt8]: Row] = [:]
        for record in keys.records()
        where !record.kv.key.isEmpty && record.kv.key.starts(with: start) {
            rows[prefix(of: record.kv.key), default: Row()].bytes += record.kv.bytes.count
        }
        var cursor = keys.keys(in: KeyRange(prefix: start), at: keys.revision)
        while let kv = cursor.next() {
            let prefix = prefix(of: kv.key)
            rows[prefix]?.keyCount += 1
            rows[prefix]?.keyBytes += kv.bytes.count
        }
        self.rows = rows.map {
            Row(prefix: $0, keyCount: $1.keyCount, keyBytes: $1.keyBytes, bytes: $1.bytes)
        }.sorted {
            $0.bytes == $1.bytes
                ? $0.prefix.lexicographicallyPrecedes($1.prefix) : $0.bytes > $1.bytes
        }
    }

    func write(isJSON: Bool, to output: Output) {
        guard isJSON else { return write(rowsMax: .max, indent: "", to: output) }
        for row in rows {
            var line = JSONObject()
            line.bytes("prefix", row.prefix)
            line.number("keys", row.keyCount)
            line.number("keyBytes", row.keyBytes)
            line.number("historyBytes", row.historyBytes)
            output.line(line)
        }
    }

    func write(rowsMax: Int, indent: String, to output: Output) {
        func write(_ figures: [String], _ name: String) {
            output.line(
                "\(indent)\(figures.map { ByteText.padded($0, 9) }.joined(separator: " "))  \(name)"
            )
        }
        guard !rows.isEmpty else { return }
        write(["keys", "newest", "history"], "prefix")
        for row in rows.prefix(rowsMax) {
            write(
                ["\(row.keyCount)", ByteText.size(row.keyBytes), ByteText.size(row.historyBytes)],
                ByteText.quoted(row.prefix, .bytes(200)))
        }
        if rows.count > rowsMax { write(["", "", ""], "and \(rows.count - rowsMax) more") }
    }
}
