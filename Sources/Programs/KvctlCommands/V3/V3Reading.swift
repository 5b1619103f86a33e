import KVClient

/// `get`, `ls` and `tree` with `--api 3`.
struct V3Reading {
    private let space: V3KeySpace
    private let connection: ConnectionOptions

    init(_ connection: ConnectionOptions) throws {
        (space, self.connection) = (try connection.v3(), connection)
    }

    func get(_ key: ByteString, _ display: ValueOptions) async throws {
        guard let kv = try await space.get(key) else {
            guard await space.hasAny(key) else { throw KeyNotFound(key: key) }
            throw CommandError(
                "\(key) is not a key, but has keys below it. List them with kvctl ls --api 3 \(key)"
            )
        }
        guard connection.output == .plain else { return try await showJSON(kv) }
        display.print(kv.value)
    }

    func list(_ directory: ByteString, isRecursive: Bool, isLong: Bool) async throws {
        let needsValues = isLong || connection.output == .json
        var table = Table("MODIFIED", "TTL", "BYTES", "KEY")
        var isEmpty = true
        func show(_ names: [(name: ByteString, kv: KVClient.V3.KeyValue?)]) async throws -> Bool {
            isEmpty = isEmpty && names.isEmpty
            if !needsValues { Console.print(lines: names.map(\.name.bytes)) }
            for (name, kv) in names where needsValues {
                var entry = Entry(key: name)
                if let kv { entry = try await space.entry(kv) }
                if connection.output == .json {
                    try JSONOutput.show(V3NodeOutput(name, kv, ttl: entry.secondsToLive))
                } else {
                    table.add(
                        kv.map { "\($0.modRevision)" } ?? "-",
                        entry.secondsToLive.map { "\($0)s" } ?? "-",
                        kv.map { "\($0.value.bytes.count)" } ?? "-", name.description)
                }
            }
            return true
        }
        if isRecursive {
            try await space.forEachPage(directory, needsValues: needsValues) {
                _ = try await show($0.map { ($0.key, $0) })
            }
        } else {
            if let own = try await space.ownKey(of: directory) {
                _ = try await show([(own.key, own)])
            }
            try await space.forEachName(
                beginningWith: V3KeySpace.prefix(of: directory), needsValues: needsValues, show)
        }
        guard isEmpty else { return table.isEmpty ? () : table.show() }
        guard directory == "" || directory == "/" else { throw KeyNotFound(key: directory) }
    }

    /// Returns the keys as a tree, in which each slash begins a level.
    func tree(_ directory: ByteString) async throws -> Node {
        let prefix = V3KeySpace.prefix(of: directory)
        var path = [Node(key: directory == "" ? "/" : directory.description, isDirectory: true)]
        var names: [ArraySlice<UInt8>] = []
        func close(downTo depth: Int) {
            while names.count > depth, let done = path.popLast() {
                names.removeLast()
                path[path.count - 1].children.append(done)
            }
        }
        try await space.walk(directory, needsValues: true) { entries in
            for entry in entries {
                let start = entry.key.starts(with: prefix) ? prefix.bytes.count : 0
                var parts = entry.key.bytes[start...].split(
                    separator: ByteString.slash, maxSplits: 1024)
                if entry.key == directory { parts = [] }
                if entry.key.bytes.last != ByteString.slash { parts = parts.dropLast() }
                close(downTo: zip(names, parts).prefix { $0 == $1 }.count)
                for part in parts.dropFirst(names.count) {
                    names.append(part)
                    path.append(
                        Node(
                            key: ByteString(entry.key.bytes[..<part.endIndex]).description,
                            isDirectory: true))
                }
                path[path.count - 1].children.append(
                    Node(
                        key: entry.key.description, value: entry.value?.description,
                        secondsToLive: entry.secondsToLive))
            }
        }
        close(downTo: 0)
        return path[0]
    }

    private func showJSON(_ kv: KVClient.V3.KeyValue) async throws {
        try JSONOutput.show(V3NodeOutput(kv.key, kv, ttl: try await space.entry(kv).secondsToLive))
    }
}

/// A key of v3 as JSON. `import` reads it, too.
struct V3NodeOutput: Encodable {
    var key, keyBase64, value, valueBase64, lease: String?
    var dir: Bool?
    var createRevision, modRevision, version, ttl: Int64?

    /// - Parameter kv: nil for a name that has only keys below it.
    init(_ name: ByteString, _ kv: KVClient.V3.KeyValue?, ttl: Int64? = nil) {
        (key, keyBase64) = name.jsonFields
        guard let kv else {
            dir = true
            return
        }
        (value, valueBase64) = kv.value.jsonFields
        (createRevision, modRevision, version) = (kv.createRevision, kv.modRevision, kv.version)
        (lease, self.ttl) = (kv.lease?.description, ttl.map { max(1, $0) })
    }
}
