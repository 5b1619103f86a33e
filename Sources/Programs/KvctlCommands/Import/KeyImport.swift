import Glibc
import KVClient
import Synchronization

/// Makes the requests of an import. It reads all keys before it writes the first.
struct KeyImport: Sendable {
    let space: any KeySpace

    private static let parallelMax = 64
    private static let isInterrupted = Atomic(false)

    func plan(_ nodes: [ImportedNode]) async throws -> ImportPlan {
        var plan = ImportPlan(hasDirectories: space.hasDirectories, now: Console.unixNanoseconds)
        try await inParts(nodes) { node in
            try await space.lookUp(node.key)
        } then: { node, stored in
            plan.add(node, stored: stored)
        }
        return plan
    }

    /// Throws if the server would refuse one of the writes. Only the largest value is sent.
    func check(_ nodes: [ImportedNode]) async throws {
        try await inParts(nodes) {
            try await space.checkWrite($0.key, "")
        } then: { _, _ in
        }
        let sizes = nodes.map {
            PercentEncoding.field($0.key.bytes + ($0.value?.bytes ?? [])).utf8.count
        }
        let largest = [
            zip(nodes, sizes).max { $0.1 < $1.1 }?.0,
            nodes.max { $0.value?.bytes.count ?? 0 < $1.value?.bytes.count ?? 0 },
        ]
        try await inParts(largest.compactMap(\.self)) {
            try await space.checkWrite($0.key, $0.value ?? "")
        } then: { _, _ in
        }
    }

    /// Writes the nodes. If it has to stop, the error says how far it came.
    func write(_ nodes: [ImportedNode]) async throws {
        Self.stopAtSignals()
        let progress = ProgressLine(total: nodes.count)
        defer { progress.clear() }
        var count = 0
        for group in Self.groups(nodes) {
            let results = await Self.concurrently(group) { node in
                let ttl = node.secondsLeft(at: Console.unixNanoseconds).map { max(1, $0) }
                try await space.write(node.key, node.value, ttl: ttl)
            }
            var failure: (line: Int, text: String)?
            for (node, result) in zip(group, results) {
                progress.advance()
                switch result {
                case .success: count += 1
                case .failure(let error): failure = failure ?? (node.line, error.description)
                }
            }
            if Self.isInterrupted.load(ordering: .relaxed), count < nodes.count {
                failure = failure ?? (nodes[count].line, "interrupted")
            }
            guard let failure else { continue }
            throw CommandError(
                "\(failure.text). \(count) of \(nodes.count) writes are done, including all before "
                    + "line \(failure.line). Run the import again to continue.")
        }
    }

    /// A second signal ends the process at once.
    private static func stopAtSignals() {
        for name in [SIGINT, SIGTERM] {
            signal(name) { name in
                KeyImport.isInterrupted.store(true, ordering: .relaxed)
                signal(name, SIG_DFL)
            }
        }
    }

    /// Splits nodes into groups whose nodes can be written concurrently.
    ///
    /// Each directory gets its own group, because it must be written before its contents. If two
    /// nodes have the same key, the last one wins.
    private static func groups(_ nodes: [ImportedNode]) -> [[ImportedNode]] {
        var groups: [[ImportedNode]] = []
        var keys: Set<ByteString> = []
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

    /// Makes a request that changes nothing for each node, and passes on the results in order.
    private func inParts<Value: Sendable>(
        _ nodes: [ImportedNode],
        _ request: @escaping @Sendable (ImportedNode) async throws -> Value,
        then use: (ImportedNode, Value) -> Void
    ) async throws {
        let progress = ProgressLine(total: nodes.count)
        defer { progress.clear() }
        for start in stride(from: 0, to: nodes.count, by: Self.parallelMax) {
            let part = Array(nodes[start...].prefix(Self.parallelMax))
            for (node, result) in zip(part, await Self.concurrently(part, request)) {
                progress.advance()
                do { use(node, try result.get()) } catch {
                    throw CommandError("\(error). Nothing was written.")
                }
            }
        }
    }

    /// Lets every request end, so that its outcome is known.
    private static func concurrently<Value: Sendable>(
        _ nodes: [ImportedNode], _ request: @escaping @Sendable (ImportedNode) async throws -> Value
    ) async -> [Result<Value, CommandError>] {
        await withTaskGroup(of: (Int, Result<Value, CommandError>).self) { tasks in
            for (position, node) in nodes.enumerated() {
                tasks.addTask {
                    do { return (position, .success(try await request(node))) } catch {
                        let key = node.key.description.prefix(200)
                        return (
                            position, .failure(CommandError("line \(node.line): \(key): \(error)"))
                        )
                    }
                }
            }
            return await tasks.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }
}
