import KVClient
import Synchronization

/// Copies a directory of a live store, and follows its changes.
///
///     source ──▶ changes, kept while the copy is made
///            ──▶ tree at index S ──▶ differences ──▶ target
///                changes after S ──▶ batches     ──▶ target
///            ──▶ TTLs that were renewed there    ──▶ target
///
/// The copy and the watch meet at S, so nothing is missing between them. When the watch has missed
/// something the copy is made anew.
struct MirrorRun: MirrorEngine {
    let source: KVClient
    let target: any MirrorTarget
    let scope: MirrorScope
    /// Whether to remove keys that exist only on the target.
    let prunes: Bool
    let skipped: SkippedKeys

    var name: String { directory }
    private var directory: String { scope.directory }
    private var writer: MirrorWriter { MirrorWriter(target: target, skipped: skipped) }

    func run(follows: Bool) async throws {
        var mirrored: Set<ByteString> = []
        let sessions = MirroredSessions()
        guard follows else {
            _ = try await copy(&mirrored, sessions)
            return
        }
        while !Task.isCancelled {
            let pending = PendingChanges()
            // Start the watch first, because a busy etcd's history may not cover the duration of
            // the copy. Read it independently of the target, because a slow reader loses events.
            let watch = source.watch(directory, recursive: true, after: try await index())
            let reading = Task {
                defer { pending.finish() }
                for try await event in watch {
                    guard case .change(let change) = event else { return }
                    if let change = scope.part(of: change) { pending.add(change) }
                }
            }
            defer { reading.cancel() }
            let index = try await copy(&mirrored, sessions)
            pending.skip(through: index)
            Console.note("\(directory): following the changes after index \(index)")
            try await write(pending, &mirrored, sessions)
            try await reading.value
            Console.note("\(directory): changes were missed; copying again")
        }
    }

    /// Returns the source's current index. Reads a key that is unlikely to exist, to keep the
    /// answer small.
    private func index() async throws -> UInt64 {
        let path = directory + (directory.hasSuffix("/") ? "" : "/") + "_kvctl"
        do throws(KVClientError) {
            return try await source.get(path, quorum: true).storeIndex
        } catch {
            guard case .etcd(let refusal) = error, refusal.index > 0 else { throw error }
            return refusal.index
        }
    }

    // MARK: - The copy

    private func copy(
        _ mirrored: inout Set<ByteString>, _ sessions: MirroredSessions
    ) async throws -> UInt64 {
        let tree = try await patientTree(directory)
        let (wanted, there) = (nodes(below: tree.node), try await targetContents())
        let extra = there.keys.filter { wanted[$0] == nil }
        let removed = extra.filter { prunes || mirrored.contains($0) }
        let different = wanted.filter { key, node in
            // Nodes with a TTL are always written, because their remaining times never match.
            node.ttl != nil || there[key] != node
        }
        // Removals come first: they are recursive, and a key may replace a removed directory.
        for key in removed.sorted() {
            let isDirectory = there[key]?.value == nil
            try await writer.write([(key, .remove(isDirectory: isDirectory))])
        }
        try await put(different)

        mirrored = Set(wanted.keys)
        sessions.replace(with: wanted.filter { $0.value.ttl != nil })
        var text = "\(wanted.count) keys and directories, \(different.count) of them written"
        if !removed.isEmpty { text += ", \(removed.count) removed that the source does not have" }
        noteCopy(text, extraCount: extra.count - removed.count)
        return tree.storeIndex
    }

    private func put(_ nodes: [ByteString: MirroredNode]) async throws {
        let directories = nodes.filter { $0.value.value == nil }.sorted { $0.key < $1.key }
        for (key, node) in directories { try await writer.write([(key, .put(node))]) }
        let keys = nodes.filter { $0.value.value != nil }
        try await writer.write(keys.map { ($0.key, MirrorBatch.Change.put($0.value)) })
    }

    /// etcd 3 lists hidden keys, too. The source does not, so they would pass for extra ones.
    private func targetContents() async throws(MirrorError) -> [ByteString: MirroredNode] {
        try await target.contents(of: ByteString(directory)).filter { scope.contains($0.key) }
    }

    /// Treats a missing directory as empty.
    private func tree(_ directory: String) async throws(KVClientError) -> KeysResponse {
        do throws(KVClientError) { return try await source.tree(directory, quorum: true) } catch {
            guard error.code == .keyNotFound, case .etcd(let refusal) = error else { throw error }
            return KeysResponse(
                action: .get, node: Node(key: directory, isDirectory: true),
                storeIndex: refusal.index)
        }
    }

    private func nodes(below root: Node) -> [ByteString: MirroredNode] {
        let nodes = root.descendants.filter { target.hasDirectories || !$0.isDirectory }
        return Dictionary(nodes.map { (ByteString($0.key), MirroredNode($0)) }) { $1 }
    }

    func differences(_ body: (MirrorDifference, ByteString) -> Void) async throws {
        let wanted = nodes(below: try await source.tree(directory, quorum: true).node)
        let there = try await targetContents()
        for key in Set(wanted.keys).union(there.keys).sorted() {
            let (left, right) = (wanted[key], there[key])
            // Remaining times never match, so only the presence of a TTL counts.
            if let left, let right, left.value == right.value,
                (left.ttl == nil) == (right.ttl == nil)
            {
                continue
            }
            body(MirrorDifference(atSource: left != nil, atTarget: right != nil), key)
        }
    }

    // MARK: - The changes

    /// Writes pending changes until `pending` is finished.
    private func write(
        _ pending: PendingChanges, _ mirrored: inout Set<ByteString>, _ sessions: MirroredSessions
    ) async throws {
        let renewing = Task { await renew(sessions, pending) }
        defer { renewing.cancel() }
        let writer = MirrorWriter(
            target: target, skipped: skipped, recordExpired: { sessions.recordExpired($0) })
        while var batch = await pending.next() {
            batch.dropRenewals(unless: sessions.contains)
            for (key, change) in batch.changes {
                switch change {
                case .put(let node):
                    mirrored.insert(key)
                    sessions.record(key, node)
                case .renew(let node): sessions.record(key, node)
                case .remove: sessions.forget(key)
                }
            }
            try await writer.write(batch)
            for key in sessions.drainExpired() { try await copyAgain(key, sessions) }
        }
    }

    /// Copies a node that has expired on the target only, with everything below it.
    ///
    /// It is read anew, because changes since its renewal was read may have been written already.
    private func copyAgain(_ key: ByteString, _ sessions: MirroredSessions) async throws {
        let root = try await patientTree(key.description).node
        // The source has lost it, too, or a pending change replaces it.
        guard root.secondsToLive != nil else { return }
        let nodes = ([root] + root.descendants).map { (ByteString($0.key), MirroredNode($0)) }
        try await put(Dictionary(nodes, uniquingKeysWith: { $1 }))
        for (key, node) in nodes { sessions.record(key, node) }
    }

    /// Watches do not report TTL refreshes, so this polls each expiring key after half of its TTL.
    private func renew(_ sessions: MirroredSessions, _ pending: PendingChanges) async {
        while !Task.isCancelled {
            for key in sessions.due() {
                guard let node = try? await source.get(key.description, quorum: true).node,
                    node.secondsToLive != nil
                else { continue }
                pending.renew(key, MirroredNode(node))
            }
            try? await Task.sleep(for: .milliseconds(250))
        }
    }

    /// Reads the tree, retrying while the source is unreachable.
    private func patientTree(_ directory: String) async throws -> KeysResponse {
        while true {
            do throws(KVClientError) { return try await tree(directory) } catch {
                guard case .unreachable = error else { throw error }
                Console.note("kvctl: waiting for the source: \(error)")
                try await Task.sleep(for: .seconds(1))
            }
        }
    }
}
