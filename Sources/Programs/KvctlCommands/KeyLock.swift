internal import Foundation
internal import KVClient

/// A lock in the cluster: a key with a TTL, which only its holder renews and removes.
struct KeyLock: Sendable {
    let client: KVClient
    let key: String
    let ttl: Duration
    /// Uniquely identifies this holder.
    private let identity: String

    private static let retryPause = Duration.milliseconds(200)

    init(client: KVClient, name: String, ttl: Duration) {
        (self.client, self.ttl) = (client, ttl)
        key = "/_locks/" + name
        let process = ProcessInfo.processInfo
        identity = "\(process.hostName) \(process.processIdentifier) \(UUID().uuidString)"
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
                    guard waits else { return nil }
                    try await waitForRemoval(after: refusal.index)
                case .outcomeUnknown:
                    mayHold = true
                    try await Task.sleep(for: Self.retryPause)
                default: throw error
                }
            }
        }
    }

    private func waitForRemoval(after index: UInt64) async throws {
        for try await event in client.watch(key, after: index) {
            switch event {
            case .change(let change) where !change.isRemoval: continue
            case .change, .missed: return
            }
        }
    }

    func holder() async -> String? {
        let value = try? await client.value(of: key)
        return value.flatMap { $0 }?.split(separator: " ").first.map(String.init)
    }

    /// Renews the lock until the task is cancelled. Returns whether the lock was lost first.
    func renewUntilLost(_ holding: Holding) async -> Bool {
        var expires = holding.expires
        while let later = await renew(before: expires) { expires = later }
        return !Task.isCancelled
    }

    /// Returns the new expiration, or nil if the lock is lost. Gives up at `expires`, even while a
    /// request waits for its answer, because another holder can begin then.
    private func renew(before expires: ContinuousClock.Instant) async -> ContinuousClock.Instant? {
        await withTaskGroup(of: ContinuousClock.Instant?.self) { group in
            group.addTask {
                try? await Task.sleep(until: expires)
                return nil
            }
            group.addTask {
                try? await Task.sleep(until: expires - ttl * 2 / 3)
                return await refreshUntilAnswered()
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }

    private func refreshUntilAnswered() async -> ContinuousClock.Instant? {
        while !Task.isCancelled {
            let expires = ContinuousClock.now + ttl
            do throws(KVClientError) {
                _ = try await refresh()
                return expires
            } catch {
                // The key has another holder, or is gone.
                if error.code == .compareFailed || error.code == .keyNotFound { return nil }
            }
            try? await Task.sleep(for: Self.retryPause)
        }
        return nil
    }

    private func refresh() async throws(KVClientError) -> Node {
        try await client.refresh(key, ttl: ttl, if: .value(identity)).node
    }

    /// Ignores errors, because the TTL releases the lock eventually.
    func release() async { _ = try? await client.delete(key, if: .value(identity)) }
}
