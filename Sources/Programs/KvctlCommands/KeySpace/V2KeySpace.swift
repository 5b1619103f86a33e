internal import KVClient

/// The tree of the v2 API.
struct V2KeySpace: KeySpace {
    let hasDirectories = true
    let client: KVClient

    func lookUp(_ key: ByteString) async throws -> Presence {
        do throws(KVClientError) {
            return .present(Entry(try await client.get(key.description, quorum: true).node))
        } catch {
            guard case .etcd(let refusal) = error else { throw error }
            if refusal.code == .notADirectory { return .belowKey(ByteString(refusal.cause)) }
            guard refusal.code == .keyNotFound else { throw error }
            return .absent
        }
    }

    func walk(
        _ root: ByteString, needsValues: Bool, _ body: ([Entry]) throws -> Void
    ) async throws {
        var nodes = [try await client.tree(root.description, quorum: true).node]
        var part: [Entry] = []
        while let node = nodes.popLast() {
            if node.key != "/" { part.append(Entry(node)) }
            nodes += node.children.reversed()
            guard part.count == 1000 || nodes.isEmpty else { continue }
            try body(part)
            part = []
        }
    }

    func names(beginningWith prefix: String) async throws -> [String] {
        // The slash at the start of a path is optional.
        let added = prefix.isEmpty || prefix.utf8.first == ByteString.slash ? "" : "/"
        let path = ByteString(added + prefix)
        return try await client.get(path.parent?.description ?? "/").node.children
            .map { ByteString($0.displayName) }.filter { $0.starts(with: path) }
            .map { ByteString($0.bytes.dropFirst(added.count)).description }
    }

    func write(_ key: ByteString, _ value: ByteString?, ttl: Int64?) async throws {
        let (path, ttl) = (key.description, ttl.map { Duration.seconds($0) })
        if let value {
            try await client.set(path, to: try Self.text(value), ttl: ttl)
            return
        }
        do throws(KVClientError) {
            try await client.createDirectory(path, ttl: ttl, replacesKey: true)
        } catch {
            guard error.code == .notAFile else { throw error }
            try await client.updateDirectory(path, ttl: ttl)
        }
    }

    /// Sends a write whose condition no key meets. The server checks rights and limits first.
    func checkWrite(_ key: ByteString, _ value: ByteString) async throws {
        let text = try Self.text(value)
        do throws(KVClientError) {
            try await client.compareAndSwap(key.description, .modifiedIndex(.max), to: text)
        } catch {
            let ofStore: [EtcdError.Code?] = [
                .keyNotFound, .compareFailed, .notAFile, .notADirectory,
            ]
            guard ofStore.contains(error.code) else { throw error }
        }
    }

    func replace(_ old: Entry?, at key: ByteString, by value: ByteString) async throws -> Bool {
        let (path, text) = (key.description, try Self.text(value))
        do throws(KVClientError) {
            if let old {
                // The TTL has gone on since `old` was read.
                let ttl = try await client.get(path, quorum: true).node.secondsToLive
                try await client.compareAndSwap(
                    path, .modifiedIndex(old.modified), to: text,
                    ttl: ttl.map { .seconds(max(1, $0)) })
            } else {
                try await client.create(path, value: text)
            }
            return true
        } catch {
            let changed: [EtcdError.Code?] = [.compareFailed, .keyExists, .keyNotFound]
            guard changed.contains(error.code) else { throw error }
            return false
        }
    }

    private static func text(_ value: ByteString) throws -> String {
        guard let text = value.text else {
            throw CommandError("the value is not UTF-8, so the v2 API would return it changed")
        }
        return text
    }
}

extension Entry {
    init(_ node: Node) {
        self.init(
            key: ByteString(node.key), value: node.isDirectory ? nil : ByteString(node.value ?? ""),
            modified: node.modifiedIndex, secondsToLive: node.secondsToLive,
            expiration: node.expirationText, hasChildren: !node.children.isEmpty,
            isLossy: node.isKeyLossy || node.isValueLossy)
    }
}

extension Console {
    static func noteLossyCopy(of key: ByteString) {
        note(
            "kvctl: \(key) has bytes that are not UTF-8, and its copy has U+FFFD in their place. "
                + "Only kvctl backup keeps them")
    }
}
