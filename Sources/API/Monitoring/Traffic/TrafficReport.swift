import TextFormats

enum TrafficSection: String, CaseIterable, Sendable { case clients, prefixes, keys, largest }

/// The figures of a client, a prefix or a key.
struct TrafficRow: Sendable {
    struct ID: Hashable {
        let section: TrafficSection
        let api: Int
        let name: String
    }

    /// 0 for a client, whose calls of both APIs count together.
    let api: Int
    let name: String
    /// In a report, these three are rates per second.
    var calls = 0
    var writtenBytes = 0
    var slowCalls = 0
    var watches = 0
    /// The bytes that were written in the last hour, or the size of one of the largest keys.
    var totalBytes = 0
    /// The client that has written most.
    var writer: String?
    /// The bytes by which `writer` leads the others, at least.
    private var writerLead = 0

    init(api: Int, name: String) { (self.api, self.name) = (api, name) }

    static var figures: [(name: String, path: WritableKeyPath<TrafficRow, Int>)] {
        [
            ("writtenBytes", \.writtenBytes), ("totalBytes", \.totalBytes), ("calls", \.calls),
            ("watches", \.watches), ("slowCalls", \.slowCalls),
        ]
    }

    func id(in section: TrafficSection) -> ID { ID(section: section, api: api, name: name) }

    mutating func add(_ other: TrafficRow) {
        writerLead &+= other.writer == writer ? other.totalBytes : 0 &- other.totalBytes
        if other.writer != nil, writerLead < 0 || writer == nil {
            (writer, writerLead) = (other.writer, 0 &- writerLead)
        }
        calls &+= other.calls
        writtenBytes &+= other.writtenBytes
        slowCalls &+= other.slowCalls
        watches &+= other.watches
        totalBytes &+= other.totalBytes
    }
}

/// The busiest clients, prefixes and keys of one member or of several: `GET /v2/admin/top`.
package struct TrafficReport: Sendable {
    /// False in the first seconds of measuring, when the rates are not known.
    var isReady = false
    private var rows: [TrafficRow.ID: TrafficRow] = [:]

    /// A section keeps so many rows for each figure.
    static let rowsMax = 20

    init() {}

    /// Parses another member's `json`.
    package init?(json: [UInt8]) {
        guard let document = try? JSONValue(parsing: json),
            case .bool(let ready)? = document["ready"]
        else { return nil }
        isReady = ready
        for section in TrafficSection.allCases {
            guard case .array(let list)? = document[section.rawValue] else { continue }
            for item in list.prefix(Self.rowsMax * TrafficRow.figures.count) {
                var row = TrafficRow(
                    api: Int(clamping: (try? item.unsigned("api")) ?? 0),
                    name: (try? item.string("name")) ?? "")
                for (name, path) in TrafficRow.figures {
                    row[keyPath: path] = Int(clamping: (try? item.unsigned(name)) ?? 0)
                }
                if case .string(let writer)? = item["writer"] { row.writer = writer }
                add(row, to: section)
            }
        }
    }

    mutating func add(_ row: TrafficRow, to section: TrafficSection) {
        rows[row.id(in: section), default: TrafficRow(api: row.api, name: row.name)].add(row)
    }

    /// Adds another member's calls. All members have the same largest keys.
    package mutating func add(_ other: TrafficReport) {
        isReady = isReady && other.isReady
        for (id, row) in other.rows where id.section != .largest { add(row, to: id.section) }
    }

    /// Keeps the rows that lead by some figure.
    mutating func trim() {
        var kept: [TrafficRow.ID: TrafficRow] = [:]
        for section in TrafficSection.allCases {
            let all = rows.filter { $0.key.section == section }
            for (_, path) in TrafficRow.figures {
                let ranks = all.map { (id: $0.key, figure: $0.value[keyPath: path]) }
                    .filter { $0.figure > 0 }.sorted { $0.figure > $1.figure }
                for (id, _) in ranks.prefix(Self.rowsMax) { kept[id] = all[id] }
            }
        }
        rows = kept
    }

    /// - Parameters:
    ///   - members: the names of those whose calls are in the report.
    ///   - missing: the names of the others.
    package func json(members: [String] = [], missing: [String] = []) -> [UInt8] {
        var (report, body) = (self, JSONObject())
        report.trim()
        body.flag("ready", isReady)
        body.strings("members", members)
        body.strings("missing", missing)
        for section in TrafficSection.allCases {
            let sorted = report.rows.filter { $0.key.section == section }.values.sorted {
                ($0.writtenBytes, $0.totalBytes, $0.calls, $0.watches, $1.name)
                    > ($1.writtenBytes, $1.totalBytes, $1.calls, $1.watches, $0.name)
            }
            body.objects(section.rawValue, sorted.map(Self.object))
        }
        return body.bytes + [UInt8(ascii: "\n")]
    }

    private static func object(_ row: TrafficRow) -> JSONObject {
        var object = JSONObject()
        if row.api != 0 { object.number("api", row.api) }
        object.string("name", row.name)
        for (name, path) in TrafficRow.figures { object.number(name, row[keyPath: path]) }
        if let writer = row.writer { object.string("writer", writer) }
        return object
    }
}
