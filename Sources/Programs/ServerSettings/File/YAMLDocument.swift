internal import Yams

/// The first document of a YAML file, with aliases and merges resolved.
struct YAMLDocument {
    enum Value: Equatable {
        case null
        /// A scalar as written. Its key determines its type.
        case text(String)
        case list([Value])
        case section([Entry])
    }

    struct Entry: Equatable {
        let key: String
        let line: Int
        let value: Value
        /// Whether the same section has this key again further down.
        let isRepeated: Bool
    }

    let entries: [Entry]
    /// Whether more text follows a line `---`.
    let hasMoreDocuments: Bool

    private static let repetitionsMax = 128
    /// Begins the name of a repeated key: a character for private use, a number and a space.
    fileprivate static let repetitionMark = "\u{E000}"

    init(_ bytes: [UInt8]) throws(FileError) {
        let (root, hasMore) = try Self.parse(YAMLText(bytes))
        hasMoreDocuments = hasMore
        var conversion = Conversion()
        switch try conversion.value(of: root ?? Node([(Node, Node)]())) {
        case .section(let entries): self.entries = entries
        case .null: entries = []
        case .text, .list:
            throw FileError(
                line: root?.mark?.line, "the file is not a list of keys and values",
                advice: "Write lines such as `data-dir: /var/lib/etcd`, with a space after the "
                    + "colon. Lines such as ETCD_NAME=… belong in the environment.")
        }
    }

    /// etcd takes the last of several equal keys, and Yams refuses them. So each earlier one is
    /// renamed, and the text is parsed again.
    private static func parse(_ text: YAMLText) throws(FileError) -> (root: Node?, hasMore: Bool) {
        var text = text
        for round in 0...repetitionsMax {
            do {
                let parser = try Parser(yaml: text.string, resolver: .basic, encoding: .utf8)
                return (try parser.nextRoot(), hasMore(parser))
            } catch YamlError.duplicatedKeysInMapping(_, let context) {
                let (line, column) = (context.mark.line, context.mark.column)
                let prefix = "\(repetitionMark)\(round) "
                guard text.prefixKey(line: line, column: column, with: prefix) else {
                    throw FileError(line: line, "this key is repeated", advice: "Keep one.")
                }
            } catch {
                throw FileError(syntax: error)
            }
        }
        throw FileError(
            "more than \(repetitionsMax) keys are repeated", advice: "Keep one of each.")
    }

    private static func hasMore(_ parser: Parser) -> Bool {
        do { return try parser.nextRoot().map { $0.scalar?.string != "" } ?? false } catch {
            return true
        }
    }
}

/// Turns the nodes of Yams into values, within limits.
private struct Conversion {
    private static let depthMax = 16
    private static let valuesMax = 2000
    private var count = 0

    mutating func value(of node: Node, depth: Int = 0) throws(FileError) -> YAMLDocument.Value {
        count += 1
        guard depth <= Self.depthMax, count <= Self.valuesMax else {
            throw FileError(
                line: node.mark?.line,
                "the file has more than \(Self.depthMax) levels or \(Self.valuesMax) values",
                advice: "Check that this is the configuration file.")
        }
        switch node {
        case .scalar(let scalar):
            let isNull = ["", "~", "null", "Null", "NULL"].contains(scalar.string)
            return isNull && scalar.style == .plain ? .null : .text(scalar.string)
        case .sequence(let nodes):
            var items: [YAMLDocument.Value] = []
            for node in nodes { items.append(try value(of: node, depth: depth + 1)) }
            return .list(items)
        case .mapping(let mapping): return .section(try entries(of: mapping, depth: depth + 1))
        // The parser has replaced each alias by its node.
        case .alias: return .null
        }
    }

    private mutating func entries(
        of mapping: Node.Mapping, depth: Int
    ) throws(FileError) -> [YAMLDocument.Entry] {
        var (own, merged): ([YAMLDocument.Entry], [YAMLDocument.Entry]) = ([], [])
        for (keyNode, node) in mapping {
            let line = keyNode.mark?.line ?? 0
            guard let key = keyNode.scalar?.string else {
                throw FileError(
                    line: line, "a list or a section stands in the place of a key",
                    advice: "Replace what is left of a template, such as {{ name }}, by a value.")
            }
            let value = try value(of: node, depth: depth)
            if key == "<<" {
                merged = try Self.entries(mergedFrom: value, line: line)
                continue
            }
            let isRepeated = key.hasPrefix(YAMLDocument.repetitionMark)
            let name = isRepeated ? String(key.drop { $0 != " " }.dropFirst()) : key
            own.append(.init(key: name, line: line, value: value, isRepeated: isRepeated))
        }
        // A section's own keys count first, and then the merged ones in their order.
        var keys = Set(own.map(\.key))
        return merged.filter { !$0.isRepeated && keys.insert($0.key).inserted } + own
    }

    private static func entries(
        mergedFrom value: YAMLDocument.Value, line: Int
    ) throws(FileError) -> [YAMLDocument.Entry] {
        switch value {
        case .section(let entries): return entries
        case .list(let items):
            var all: [YAMLDocument.Entry] = []
            for item in items { all += try entries(mergedFrom: item, line: line) }
            return all
        case .null, .text:
            throw FileError(line: line, "<< needs a section", advice: "Write `<<: *name`.")
        }
    }
}

extension FileError {
    fileprivate init(syntax error: any Error) {
        switch error as? YamlError {
        case .scanner(let context, let problem, let mark, _)?,
            .parser(let context, let problem, let mark, _)?,
            .composer(let context, let problem, let mark, _)?:
            // The parser notices a missing colon or quote only in a later line.
            let start = context.flatMap { context in
                context.mark.line < mark.line
                    ? " (\(context.text) that begins in line \(context.mark.line))" : nil
            }
            self.init(
                line: mark.line, "not valid YAML: \(problem)\(start ?? "")",
                advice: "Write `key: value`, indent the keys of a section alike, and put a value "
                    + "in quotes if it begins with a sign such as * or contains `: `.")
        case .reader(let problem, let offset, _, let text)?:
            self.init(
                line: offset.map { 1 + text.prefix($0).count(where: \.isNewline) },
                "not valid YAML: \(problem)", advice: "Save the file as plain text in UTF-8.")
        default: self.init("not valid YAML: \(error)")
        }
    }
}
