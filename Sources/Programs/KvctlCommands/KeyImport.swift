internal import KVClient

/// Writes exported nodes to a store.
struct KeyImport: Sendable {
    enum Outcome { case made, changed, same }

    let client: KVClient
    /// Whether to report the outcomes without writing anything.
    let isDryRun: Bool

    private static let parallelMax = 64

    /// Splits nodes into groups whose nodes can be written concurrently.
    ///
    /// Each directory gets its own group, because it must be written before its contents. If two
    /// nodes have the same key, the last one wins.
    static func groups(_ nodes: [ExportedNode]) -> [[ExportedNode]] {
        var groups: [[ExportedNode]] = []
        var keys: Set<String> = []
        for node in nodes {
            let isFull = keys.count == parallelMax || keys.contains(node.key)
            if isFull || node.value == nil || groups.last?.last?.value == nil {
                groups.append([])
                keys = []
            }
            groups[groups.count - 1].append(node)
            keys.insert(node.key)
        }
        return groups
    }

    /// Writes a group. Returns the outcome for each node.
    func write(_ group: [ExportedNode]) async throws -> [Outcome] {
        try await withThrowingTaskGroup(of: (Int, Outcome).self) { tasks in
            for (position, node) in group.enumerated() {
                tasks.addTask { (position, try await write(node)) }
            }
            var outcomes = [Outcome](repeating: .same, count: group.count)
            for try await (position, outcome) in tasks { outcomes[position] = outcome }
            return outcomes
        }
    }

    private func write(_ node: ExportedNode) async throws -> Outcome {
        let present = try await existing(node.key)
        if let present, present.value == node.value, present.secondsToLive == nil,
            node.ttl == nil, present.isDirectory == (node.dir ?? false)
        {
            return .same
        }
        if !isDryRun { try await write(node, over: present) }
        return present == nil ? .made : .changed
    }

    private func existing(_ key: String) async throws -> Node? {
        do throws(KVClientError) { return try await client.get(key, quorum: true).node } catch {
            guard error.code == .keyNotFound else { throw error }
            return nil
        }
    }

    private func write(_ node: ExportedNode, over present: Node?) async throws {
        let ttl = node.ttl.map { Duration.seconds(max(1, $0)) }
        if let value = node.value {
            try await client.set(node.key, to: value, ttl: ttl)
        } else if present?.isDirectory == true {
            try await client.updateDirectory(node.key, ttl: ttl)
        } else {
            try await client.createDirectory(node.key, ttl: ttl, replacesKey: true)
        }
    }
}
