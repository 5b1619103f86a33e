import KVClient

/// `watch` and `exec-watch` with `--api 3`.
struct V3Watching {
    let client: KVClient.V3
    let follower: WatchFollower
    let key: ByteString
    let isOnce: Bool

    private struct Output: Encodable {
        var action: String
        var revision: Int64
        var node: V3NodeOutput
    }

    func follow(isRecursive: Bool, after revision: Int64?) async throws {
        guard isRecursive else { return try await follow(.key(key), after: revision) }
        let below = KVClient.V3.Keys.prefix(V3KeySpace.prefix(of: key))
        // Only one range keeps the changes of the key and of those below it in order.
        let whole = KVClient.V3.Keys.from(key, before: below.rangeEnd)
        let needsOwn = key != V3KeySpace.prefix(of: key)
        let isAllowed = needsOwn ? try await mayRead(whole) : false
        try await follow(isAllowed ? whole : below, after: revision)
    }

    private func mayRead(_ keys: KVClient.V3.Keys) async throws(V3ClientError) -> Bool {
        var probe = KVClient.V3.Get(keys)
        (probe.isCountOnly, probe.isSerializable) = (true, true)
        do { _ = try await client.get(probe) } catch {
            guard error.status == .permissionDenied else { throw error }
            return false
        }
        return true
    }

    private func follow(_ keys: KVClient.V3.Keys, after revision: Int64?) async throws {
        let prefix = V3KeySpace.prefix(of: key)
        for try await event in client.watch(keys, after: revision) {
            switch event {
            case .missed(let revision):
                Console.note(
                    "kvctl: changes up to revision \(revision) may be missing: a compaction has "
                        + "dropped them. Read \(key) again.")
            case .changes(let changes):
                for change in changes where change.key == key || change.key.starts(with: prefix) {
                    try await handle(change)
                    if isOnce { return }
                }
            }
        }
    }

    private func handle(_ change: KVClient.V3.Change) async throws {
        let action = change.current == nil ? "delete" : "put"
        var node = V3NodeOutput(change.key, change.current)
        node.dir = nil
        try await follower.handle(
            WatchFollower.Change(
                index: UInt64(clamping: change.revision), action: action, key: change.key,
                value: change.current?.value),
            json: Output(action: action, revision: change.revision, node: node))
    }
}
