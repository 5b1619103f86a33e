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
        /// Whether the same section has this key again further down. etcd takes the last.
        var isRepeated = false
    }

    let entries: [Entry]
    /// Whether more text follows a line `---`.
    let hasMoreDocuments: Bool

    init(_ bytes: [UInt8]) throws(FileError) {
        let events = try YAMLEvents(YAMLText(bytes))
        guard try events.next().kind == .documentBegins else {
            (entries, hasMoreDocuments) = ([], false)
            return
        }
        var composer = Composer(events)
        let first = try events.next()
        let root = try composer.value(from: first)
        // This event ends the document.
        _ = try events.next()
        hasMoreDocuments = Self.hasMore(events)
        switch root {
        case .section(let entries): self.entries = entries
        case .null: entries = []
        case .text, .list:
            throw FileError(
                line: first.line, "the file is not a list of keys and values",
                advice: "Write lines such as `data-dir: /var/lib/etcd`, with a space after the "
                    + "colon. Lines such as ETCD_NAME=… belong in the environment.")
        }
    }

    private static func hasMore(_ events: YAMLEvents) -> Bool {
        do {
            guard try events.next().kind == .documentBegins else { return false }
            return try events.next().kind != .scalar("", isPlain: true)
        } catch {
            return true
        }
    }
}

/// Turns events into values, within limits.
private struct Composer {
    private typealias Value = YAMLDocument.Value
    private typealias Entry = YAMLDocument.Entry

    private static let depthMax = 16
    private static let valuesMax = 2000

    private let events: YAMLEvents
    /// The values so far. An alias counts as all values that it stands for.
    private var count = 0
    private var anchored: [String: (value: Value, count: Int)] = [:]

    init(_ events: YAMLEvents) { self.events = events }

    /// Reads the value that `first` begins.
    mutating func value(
        from first: YAMLEvents.Event, depth: Int = 0
    ) throws(FileError) -> YAMLDocument.Value {
        let countBefore = count
        try add(count: 1, depth: depth, line: first.line)
        let value: Value
        switch first.kind {
        case .scalar(let text, let isPlain):
            // Aliases must not multiply a long text.
            try add(count: text.utf8.count / 1024, depth: depth, line: first.line)
            let isNull = isPlain && ["", "~", "null", "Null", "NULL"].contains(text)
            value = isNull ? .null : .text(text)
        case .listBegins: value = .list(try items(depth: depth + 1))
        case .sectionBegins: value = .section(try entries(depth: depth + 1))
        case .alias(let name):
            guard let known = anchored[name] else {
                throw FileError(line: first.line, syntax: "found undefined alias")
            }
            try add(count: known.count - 1, depth: depth, line: first.line)
            value = known.value
        case .documentBegins, .end: value = .null
        }
        if let anchor = first.anchor { anchored[anchor] = (value, count - countBefore) }
        return value
    }

    private mutating func add(count more: Int, depth: Int, line: Int) throws(FileError) {
        count += more
        guard depth <= Self.depthMax, count <= Self.valuesMax else {
            throw FileError(
                line: line,
                "the file has more than \(Self.depthMax) levels or \(Self.valuesMax) values",
                advice: "Check that this is the configuration file.")
        }
    }

    private mutating func items(depth: Int) throws(FileError) -> [Value] {
        var items: [Value] = []
        while case let event = try events.next(), event.kind != .end {
            items.append(try value(from: event, depth: depth))
        }
        return items
    }

    private mutating func entries(depth: Int) throws(FileError) -> [Entry] {
        var (own, merged): ([Entry], [Entry]) = ([], [])
        while case let event = try events.next(), event.kind != .end {
            let key = try key(from: event)
            let value = try value(from: events.next(), depth: depth)
            if key == "<<" {
                merged = try Self.entries(mergedFrom: value, line: event.line) + merged
            } else {
                own.append(Entry(key: key, line: event.line, value: value))
            }
        }
        var keys = Set<String>()
        for index in own.indices.reversed() {
            own[index].isRepeated = !keys.insert(own[index].key).inserted
        }
        // A section's own keys count first, and then the merged ones in their order.
        return merged.filter { !$0.isRepeated && keys.insert($0.key).inserted } + own
    }

    private mutating func key(from event: YAMLEvents.Event) throws(FileError) -> String {
        if case .scalar(let text, _) = event.kind {
            if event.anchor != nil { _ = try value(from: event) }
            return text
        }
        if case .alias = event.kind, case .text(let text) = try value(from: event) { return text }
        throw FileError(
            line: event.line, "a list or a section is used as a key",
            advice: "Replace template placeholders, such as {{ name }}, with values.")
    }

    private static func entries(mergedFrom value: Value, line: Int) throws(FileError) -> [Entry] {
        switch value {
        case .section(let entries): return entries
        case .list(let items):
            var all: [Entry] = []
            for item in items { all += try entries(mergedFrom: item, line: line) }
            return all
        case .null, .text:
            throw FileError(line: line, "<< needs a section", advice: "Write `<<: *name`.")
        }
    }
}
