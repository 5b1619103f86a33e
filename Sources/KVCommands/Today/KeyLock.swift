internal import Foundation
internal import KVClient

/// A lock in the cluster: a key with a TTL, which only its holder renews and removes.
struct KeyLock: Sendable {
    let client: KVClient
    let key: String
    let ttl: Duration
    /// Uniquely identifies this holder.
    private let identity: String

    init(client: KVClient, name: String, ttl: Duration) {
        (self.client, self.ttl) = (client, ttl)
        key = "/_locks/" + name
        let process = ProcessInfo.processInfo
        identity = "\(process.hostName) \(process.processIdentifier) \(UUID().uuidString)"
    }

    /// Returns the fencing token, or nil if the lock is held and `waits` is false.
    func acquire(waits: Bool) async throws -> UInt64? {
        while true {
            do throws(KVClientError) {
                return try await client.create(key, value: identity, ttl: ttl).node.createdIndex
            } catch {
                switch error {
                case .etcd(let refusal) where refusal.code == .keyExists:
                    // An earlier attempt whose answer was lost may have created the key.
                    if let node = try? await client.get(key, quorum: true).node,
                        node.value == identity
                    {
                        return node.createdIndex
                    }
                    guard waits else { return nil }
                    try await waitForRemoval(after: refusal.index)
                case .outcomeUnknown: try await Task.sleep(for: .milliseconds(200))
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
    func renewUntilLost() async -> Bool {
        var expires = ContinuousClock.now + ttl
        while true {
            do { try await Task.sleep(for: ttl / 3) } catch { return false }
            let sent = ContinuousClock.now
            do throws(KVClientError) {
                try await client.refresh(key, ttl: ttl, if: .value(identity))
                expires = sent + ttl
            } catch {
                if Task.isCancelled { return false }
                // The key has another holder, or is gone.
                if error.code == .compareFailed || error.code == .keyNotFound { return true }
                if ContinuousClock.now >= expires { return true }
            }
        }
    }

    /// Ignores errors, because the TTL releases the lock eventually.
    func release() async { _ = try? await client.delete(key, if: .value(identity)) }
}
