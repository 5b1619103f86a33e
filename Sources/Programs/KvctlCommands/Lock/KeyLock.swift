import KVClient

/// A lock of v2: a key with a TTL, which only its holder renews and removes.
struct KeyLock: Sendable {
    let client: KVClient
    let key: String
    let ttl: Duration
    /// Uniquely identifies this holder.
    private let identity: String

    init(client: KVClient, name: String, ttl: Duration, identity: String) {
        (self.client, self.ttl, self.identity) = (client, ttl, identity)
        key = "/_locks/" + name
    }

    struct Holding {
        var token: UInt64
        /// The key expires no earlier, as its TTL counts from the arrival of the request.
        var expires: ContinuousClock.Instant
    }

    /// Returns nil if the lock is held and `waits` is false.
    func acquire(waits: Bool) async throws -> Holding? {
        var mayHold = false
        while true {
            let expires = ContinuousClock.now + ttl
            do throws(KVClientError) {
                let node = try await client.create(key, value: identity, ttl: ttl).node
                return Holding(token: node.createdIndex, expires: expires)
            } catch {
                switch error {
                case .etcd(let refusal) where refusal.code == .keyExists:
                    // An earlier attempt whose answer was lost may have created the key.
                    if mayHold, let node = try? await refresh() {
                        return Holding(token: node.createdIndex, expires: expires)
                    }
                    try await checkIsNoDirectory()
                    guard waits else { return nil }
                    try await waitForRemoval(after: refusal.index)
                case .outcomeUnknown:
                    mayHold = true
                    try await Task.sleep(for: Renewal.retryPause)
                default: throw error
                }
            }
        }
    }

    /// v2 cannot remove a directory on the condition that no contender has replaced it by its key.
    private func checkIsNoDirectory() async throws {
        guard (try? await client.get(key).node)?.isDirectory == true else { return }
        throw CommandError(
            "\(key) is the directory of other locks. Choose another name, or remove it with "
                + "kvctl rmdir when they are no longer used.")
    }

    private func waitForRemoval(after index: UInt64) async throws {
        for try await event in client.watch(key, after: index) {
            switch event {
            case .change(let change) where !change.isRemoval: continue
            case .change, .missed: return
            }
        }
        try Task.checkCancellation()
    }

    /// The identity of the holder.
    func holder() async -> String? { try? await client.value(of: key) }

    /// Renews the lock until the task is cancelled. Returns whether the lock was lost first.
    func renewUntilLost(_ holding: Holding) async -> Bool {
        await Renewal.keep(expiring: holding.expires, ttl: ttl) {
            do throws(KVClientError) {
                _ = try await refresh()
                return .renewed
            } catch {
                // The key has another holder, or is gone.
                let isLost = error.code == .compareFailed || error.code == .keyNotFound
                return isLost ? .lost : .unanswered
            }
        }
    }

    private func refresh() async throws(KVClientError) -> Node {
        try await client.refresh(key, ttl: ttl, if: .value(identity)).node
    }

    /// Ignores errors, because the TTL releases the lock eventually.
    func release() async { _ = try? await client.delete(key, if: .value(identity)) }
}
