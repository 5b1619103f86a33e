internal import KVClient
internal import Synchronization

/// Tracks the mirrored keys with a TTL, and when to check the source for a refresh.
final class MirroredSessions: Sendable {
    private let dueAt = Mutex<[ByteString: ContinuousClock.Instant]>([:])
    private let expired = Mutex<[ByteString]>([])

    /// Records a key that the target has lost, although the source may still have it.
    func recordExpired(_ key: ByteString) { expired.withLock { $0.append(key) } }

    func drainExpired() -> [ByteString] {
        expired.withLock { expired in
            defer { expired = [] }
            return expired
        }
    }

    func record(_ key: ByteString, _ node: MirroredNode) {
        let time = node.ttl.map { ContinuousClock.now + .milliseconds($0 * 500) }
        dueAt.withLock { $0[key] = time }
    }

    func contains(_ key: ByteString) -> Bool { dueAt.withLock { $0[key] != nil } }

    func forget(_ key: ByteString) { dueAt.withLock { $0[key] = nil } }

    /// Returns false if the key was recorded again since `due` returned that time.
    func forget(_ key: ByteString, ifDueAt time: ContinuousClock.Instant) -> Bool {
        dueAt.withLock { $0[key] == time && $0.removeValue(forKey: key) != nil }
    }

    /// Returns the keys that are due for a check. Each is due again in a second, unless `record`
    /// reschedules it.
    func due() -> (keys: [ByteString], nextAt: ContinuousClock.Instant) {
        let now = ContinuousClock.now
        return dueAt.withLock { dueAt in
            let keys = dueAt.filter { $0.value <= now }.map(\.key)
            for key in keys { dueAt[key] = now + .seconds(1) }
            return (keys, now + .seconds(1))
        }
    }
}
