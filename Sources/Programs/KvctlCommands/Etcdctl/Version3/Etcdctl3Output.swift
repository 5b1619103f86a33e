import V3Model

/// Prints results in the format that `--write-out` names.
struct Etcdctl3Output: Sendable {
    enum Format: String { case simple, json, table, fields, protobuf }

    static let flag = GoFlag(
        "write-out", "w", kind: .text("simple"), usage: "simple, json, table, fields or protobuf")

    let format: Format
    let isHex: Bool

    init(_ flags: PosixFlags) throws(Etcdctl3Error) {
        guard let format = Format(rawValue: flags.text("write-out")) else {
            throw Etcdctl3Error("unsupported output format", .badFeature)
        }
        (self.format, isHex) = (format, flags.bool("hex"))
    }

    /// Prints a response.
    ///
    /// - Parameters:
    ///   - json: for a response that etcd's Go client has a struct of its own for.
    ///   - simple: adds the lines of the simple format.
    ///   - fields: adds the lines of `fields`.
    func show(
        _ response: some WireMessage, json: @autoclosure () -> String? = nil,
        simple: (inout SimpleLines) -> Void, fields: (inout FieldLines) -> Void
    ) throws(Etcdctl3Error) {
        switch format {
        case .simple:
            var lines = SimpleLines(isHex: isHex)
            simple(&lines)
            Console.print(lines: lines.lines)
        case .fields:
            var lines = FieldLines()
            fields(&lines)
            Console.print(lines.text, terminator: "")
        case .json: Console.print(json() ?? response.goJSON)
        case .protobuf: Console.write(response.encoded())
        case .table: throw unsupported
        }
    }

    /// Prints a response that has only a header.
    func show(_ response: HeaderResponse, _ line: String) throws(Etcdctl3Error) {
        try show(response) {
            $0.add(line)
        } fields: {
            $0.add(response.header)
        }
    }

    /// Prints rows, which the simple format joins with commas.
    func show(_ table: TextTable, json: String, fields: (inout FieldLines) -> Void)
        throws(Etcdctl3Error)
    {
        guard format != .table else {
            return Console.print(lines: table.lines.map { Array($0.utf8) })
        }
        guard format != .protobuf else { throw unsupported }
        try show(
            EmptyMessage(), json: json,
            simple: { for row in table.rows { $0.add(row.joined(separator: ", ")) } },
            fields: fields)
    }

    private var unsupported: Etcdctl3Error {
        Etcdctl3Error("\(format) not supported as output format", .badFeature)
    }
}

extension WireMessage {
    /// The message as Go's `encoding/json` writes etcd's struct.
    var goJSON: String { String(decoding: json(.goStructs), as: UTF8.self) }
}

extension String {
    /// The text as a JSON string.
    var asJSON: String {
        var json: [UInt8] = []
        Array(utf8).withUnsafeBytes { json.append(jsonString: $0) }
        return String(decoding: json, as: UTF8.self)
    }
}

extension WireEnum {
    /// Its name in etcd's schema.
    var name: String {
        Self.names.indices.contains(Int(rawValue)) ? Self.names[Int(rawValue)] : "UNKNOWN"
    }
}
