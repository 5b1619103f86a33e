import KVClient
import Synchronization

/// A mirror's pass over a directory of v2.
///
///     source ──▶ changes, kept while the copy is made
///            ──▶ tree at index S ──▶ differences ──▶ target
///                changes after S ──▶ batches     ──▶ target
///            ──▶ TTLs that were renewed there    ──▶ target
///
/// The copy and the watch meet at S, so nothing is missing between them.
final class TreePass: MirrorPass {
    private struct Copy {
        var index: UInt64 = 0
        var removals: [(key: ByteString, value: MirrorBatch.Change)] = []
        var puts: [ByteString: MirroredNode] = [:]
    }

    let reasonToCopyAgain = "changes were missed"
    private let source: KVClient
    private let target: any MirrorTarget
    private let scope: MirrorScope
    private let purpose: MirrorPurpose
    private let emptied: EmptiedScopes
    private let writer: MirrorWriter
    private let sessions = MirroredSessions()
    private let pending = PendingChanges()
    private let reading: Task<Void, any Error>?
    private let copy = Mutex(Copy())

    init(
        _ purpose: MirrorPurpose, source: KVClient, target: any MirrorTarget, scope: MirrorScope,
        skipped: SkippedKeys, emptied: EmptiedScopes, late: LateWrites
    ) async throws {
        self.emptied = emptied
        emptied.take(scope)
        (self.purpose, self.source, self.target, self.scope) = (purpose, source, target, scope)
        writer = MirrorWriter(target: target, skipped: skipped, sessions: sessions, late: late)
        guard purpose == .following else {
            reading = nil
            return
        }
        // Start the watch first, because a busy etcd's history may not cover the duration of the
        // copy. Read it independently of the target, because a slow reader loses events.
        let index = try await Self.index(of: source, in: scope.directory)
        let watch = source.watch(scope.directory, recursive: true, after: index)
        reading = Task { [pending] in
            defer { pending.finish() }
            for try await event in watch {
                guard case .change(let change) = event else { return }
                if let change = scope.part(of: change) { pending.add(change) }
            }
        }
    }

    deinit { reading?.cancel() }

    /// Returns the source's current index. Reads a key that is unlikely to exist, to keep the
    /// answer small.
    private static func index(of source: KVClient, in directory: String) async throws -> UInt64 {
        let path = directory + (directory.hasSuffix("/") ? "" : "/") + "_kvctl"
        do throws(KVClientError) {
            return try await source.get(path, quorum: true).storeIndex
        } catch {
            guard case .etcd(let refusal) = error, refusal.index > 0 else { throw error }
            return refusal.index
        }
    }

    // MARK: - The copy

    func merge(_ body: (ByteString, MirroredNode?, MirroredNode?) async throws -> Void) async throws
    {
        // A comparison must not pass because of a misspelt directory.
        let tree =
            purpose == .comparison
            ? try await source.tree(scope.directory, quorum: true)
            : try await patientTree(scope.directory)
        copy.withLock { $0.index = tree.storeIndex }
        var (wanted, there) = (
            nodes([tree.node] + tree.node.descendants), try await targetContents()
        )
        // The scope's own node counts only if it has a value or a TTL on either side, or is a key
        // that the source has lost.
        let own = ByteString(scope.directory)
        let expiresThere = there[own].map { $0.value == nil && $0.ttl != nil } ?? false
        let isPlain = tree.node.isDirectory && tree.node.secondsToLive == nil
        if isPlain, !expiresThere || tree.node.modifiedIndex == 0 { wanted[own] = nil }
        let isLost = tree.node.modifiedIndex == 0 && there[own]?.value != nil
        if wanted[own] == nil, !isLost { there[own] = nil }
        for key in Set(wanted.keys).union(there.keys).sorted() {
            try await body(key, wanted[key], there[key])
        }
    }

    /// Remaining times never match, so only the presence of a TTL counts.
    func areAlike(_ wanted: MirroredNode, _ there: MirroredNode) -> Bool {
        wanted.value == there.value && (wanted.ttl == nil) == (there.ttl == nil)
    }

    func obstructs(_ there: MirroredNode, _ wanted: MirroredNode) -> Bool {
        there.value == nil && wanted.value != nil
    }

    func put(_ key: ByteString, _ wanted: MirroredNode, over there: MirroredNode?) -> Bool {
        guard wanted.ttl != nil || wanted != there else { return false }
        copy.withLock { $0.puts[key] = wanted }
        return true
    }

    func remove(_ key: ByteString, _ there: MirroredNode) {
        copy.withLock { $0.removals.append((key, .remove(isDirectory: there.value == nil))) }
    }

    func finishCopy() async throws -> String {
        let copy = copy.withLock { exchange(&$0, with: Copy()) }
        // Removals come first: they are recursive, and a key may replace a removed directory.
        for removal in copy.removals {
            try await writer.write([removal])
            if removal.value.concernsDirectory { emptied.recordRemoval(of: removal.key) }
        }
        try await put(copy.puts)
        pending.skip(through: copy.index)
        return "index \(copy.index)"
    }

    func summary(count: Int, written: Int, removed: Int) -> String {
        "\(count) keys and directories, \(written) of them written"
            + (removed == 0 ? "" : ", \(removed) removed that the source does not have")
    }

    private func put(_ nodes: [ByteString: MirroredNode]) async throws {
        let directories = nodes.filter { $0.value.value == nil }.sorted { $0.key < $1.key }
        for (key, node) in directories { try await writer.write([(key, .put(node))]) }
        let keys = nodes.filter { $0.value.value != nil }
        try await writer.write(keys.map { ($0.key, MirrorBatch.Change.put($0.value)) })
        for (key, node) in nodes { sessions.record(key, node) }
    }

    /// etcd 3 lists hidden keys, too. The source does not, so they would pass for extra ones.
    private func targetContents() async throws(MirrorError) -> [ByteString: MirroredNode] {
        try await target.contents(of: ByteString(scope.directory)).filter { scope.contains($0.key) }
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

    private func nodes(_ all: [Node]) -> [ByteString: MirroredNode] {
        let nodes = all.filter { !$0.key.isEmpty }.filter {
            target.hasDirectories || !$0.isDirectory
        }
        return Dictionary(nodes.map { (ByteString($0.key), MirroredNode($0)) }) { $1 }
    }

    // MARK: - The changes

    func follow(recordingIn mirrored: MirroredKeys) async throws {
        try await withTaskCancellationHandler {
            try await writePending(mirrored)
            try await reading?.value
        } onCancel: {
            reading?.cancel()
        }
    }

    /// Returns when the watch has ended, and all its changes are written.
    private func writePending(_ mirrored: MirroredKeys) async throws {
        while var batch = await pending.next() {
            batch.dropRenewals(unless: sessions.contains)
            // A put would hide that the directory has expired on the target, and a renewal tells.
            for case (let key, .put(let node)) in batch.changes
            where node.value == nil && target.hasDirectories && sessions.contains(key) {
                var probe = node
                probe.ttl = node.ttl ?? 3600
                try await writer.write([(key, .renew(probe))])
            }
            for (key, change) in batch.changes {
                switch change {
                case .put(let node):
                    mirrored.record(key, exists: true)
                    sessions.record(key, node)
                case .renew(let node): sessions.record(key, node)
                case .remove: sessions.forget(key)
                }
            }
            try await writer.write(batch)
            for case (let key, .remove(let isDirectory)) in batch.changes {
                mirrored.record(key, exists: false)
                guard isDirectory else { continue }
                mirrored.forget(below: key)
                emptied.recordRemoval(of: key)
            }
            for key in sessions.drainExpired() { try await copyAgain(key) }
        }
    }

    /// Copies a node that has expired on the target only, with everything below it.
    ///
    /// It is read anew, because changes since its renewal was read may have been written already.
    private func copyAgain(_ key: ByteString) async throws {
        let root = try await patientTree(key.description).node
        // The source has lost it, too, or a pending change replaces it.
        guard root.secondsToLive != nil || (root.isDirectory && root.modifiedIndex != 0) else {
            return
        }
        let nodes = ([root] + root.descendants).map { (ByteString($0.key), MirroredNode($0)) }
        try await put(Dictionary(nodes, uniquingKeysWith: { $1 }))
        if root.isDirectory { emptied.recordRemoval(of: key) }
    }

    /// Watches do not report TTL refreshes, so this polls each expiring key after half of its TTL.
    func keepAlive() async throws {
        while !emptied.take(scope) {
            let (keys, nextAt) = sessions.due()
            for key in keys {
                do throws(KVClientError) {
                    let node = try await source.get(key.description, quorum: true).node
                    if node.secondsToLive != nil { pending.renew(key, MirroredNode(node)) }
                } catch {
                    // The removal of a directory has no event for the keys below it.
                    let isGone = error.code == .keyNotFound || error.code == .notADirectory
                    if isGone, sessions.forget(key, ifDueAt: nextAt) { target.forget(key) }
                }
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    func correct(_ key: ByteString, after kinds: Set<LateWrites.Kind>) async throws -> Bool {
        // The source has other bytes in the place of this character.
        guard !key.description.unicodeScalars.contains("\u{FFFD}") else { return true }
        let root = try await present(key)
        // A late TTL or removal can have taken the keys of a directory.
        var lost: [ByteString: MirroredNode]?
        if let root, kinds.contains(.treeRemoval) {
            lost = nodes(root.descendants)
        } else if let root, root.isDirectory, target.hasDirectories,
            let kind = [.expiry, .renewal].first(where: kinds.contains)
        {
            lost = await missing(among: nodes(root.descendants), below: key, after: kind)
        }
        do {
            try await rewrite(key, as: root, after: kinds)
        } catch is CommandError where purpose == .following {
            // A pending change turns the key or a parent into a directory, or the reverse.
        }
        if lost != nil { emptied.recordRemoval(of: key) }
        for (child, node) in lost ?? [:] {
            writer.late.expect(child, node.value == nil ? .directory : .key)
        }
        guard purpose == .following else { return true }
        return try await present(key)?.modifiedIndex == root?.modifiedIndex
    }

    /// Returns nil if the directory has outlasted the late write. If the target does not tell, the
    /// directory is due again.
    private func missing(
        among nodes: [ByteString: MirroredNode], below key: ByteString, after kind: LateWrites.Kind
    ) async -> [ByteString: MirroredNode]? {
        do throws(MirrorError) {
            let there = try await target.contents(of: key)
            // A write below an expired directory makes it again, without its TTL. One that has no
            // TTL at the source either looks the same, and a missing key is the greater harm.
            if kind == .renewal, there[key]?.ttl != nil { return nil }
            return nodes.filter { there[$0.key] == nil }
        } catch {
            guard case .unavailable = error else { return nodes }
            writer.late.expect(key, kind)
            return nil
        }
    }

    private func rewrite(_ key: ByteString, as root: Node?, after kinds: Set<LateWrites.Kind>)
        async throws
    {
        let isOfDirectory = !kinds.isDisjoint(with: LateWrites.Kind.ofDirectory)
        if isOfDirectory, root?.isDirectory != true, target.hasDirectories {
            try await writer.write([(key, .remove(isDirectory: true))])
        } else if kinds.contains(.key), root == nil || root?.isDirectory == true {
            // The target refuses this if it has the directory.
            try? await writer.write([(key, .remove(isDirectory: false))])
        }
        if let root { try await put(nodes([root])) }
    }

    private func present(_ key: ByteString) async throws -> Node? {
        do {
            let root = try await patientTree(key.description).node
            return root.modifiedIndex == 0 ? nil : root
        } catch let error as KVClientError where error.code == .notADirectory {
            return nil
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
