import KVClient
import Synchronization

/// Applies changes to the target concurrently, and retries each until it succeeds.
struct MirrorWriter: Sendable {
    let target: any MirrorTarget
    let skipped: SkippedKeys
    /// Learns each key that could not be renewed, because it has expired on the target.
    let sessions: MirroredSessions
    let late: LateWrites

    private static let parallelMax = 64

    func write(_ batch: MirrorBatch) async throws { try await write(Array(batch.changes)) }

    func write(_ changes: [(key: ByteString, value: MirrorBatch.Change)]) async throws {
        var (left, attempt) = (changes, 0)
        while !left.isEmpty {
            attempt += 1
            let obstructed = try await writeOnce(left)
            // If all changes come from one source, this pass has resolved the conflicts.
            guard obstructed.count < left.count || attempt < 3 else {
                throw CommandError("\(obstructed[0].change.key): \(obstructed[0].reason)")
            }
            left = obstructed.map(\.change)
        }
    }

    private typealias Obstructed = (
        change: (key: ByteString, value: MirrorBatch.Change), reason: String
    )

    private func writeOnce(
        _ changes: [(key: ByteString, value: MirrorBatch.Change)]
    ) async throws -> [Obstructed] {
        try await withThrowingTaskGroup(of: Obstructed?.self) { group in
            var obstructed: [Obstructed] = []
            for (count, change) in changes.enumerated() {
                if count >= Self.parallelMax, let done = try await group.next() {
                    if let done { obstructed.append(done) }
                }
                group.addTask { try await write(change) }
            }
            for try await done in group { if let done { obstructed.append(done) } }
            return obstructed
        }
    }

    /// Returns nil if the change was applied, or else the conflict that blocks it.
    private func write(
        _ change: (key: ByteString, value: MirrorBatch.Change)
    ) async throws -> Obstructed? {
        if case .put(let node) = change.value, node.isLossy {
            Console.noteLossyCopy(of: change.key)
        }
        var (pause, isRepeated) = (Duration.milliseconds(50), false)
        defer { if isRepeated || Task.isCancelled { late.expect(change.key, change.value.kind) } }
        while true {
            do throws(MirrorError) {
                switch change.value {
                case .put(let node): try await target.put(change.key, node)
                case .renew(let node): try await renew(change.key, node)
                case .remove(let isDirectory):
                    try await target.remove(change.key, isDirectory: isDirectory)
                }
                return nil
            } catch {
                switch error {
                case .obstructed(let reason): return (change, reason)
                case .tooLarge(let reason):
                    skipped.add(change.key, reason)
                    return nil
                case .refused(let reason): throw CommandError("\(change.key): \(reason)")
                case .unavailable(let reason):
                    isRepeated = true
                    if pause > .seconds(1) {
                        Console.note("kvctl: waiting for the target: \(reason)")
                    }
                    try await Task.sleep(for: pause)
                    pause = min(pause * 2, .seconds(5))
                }
            }
        }
    }

    private func renew(_ key: ByteString, _ node: MirroredNode) async throws(MirrorError) {
        do throws(MirrorError) { try await target.renew(key, node) } catch {
            if case .unavailable = error { throw error }
            sessions.recordExpired(key)
        }
    }
}

/// Reports and counts the values that are too large for the target.
final class SkippedKeys: Sendable {
    private let total = Atomic(0)

    var count: Int { total.load(ordering: .relaxed) }

    func add(_ key: ByteString, _ reason: String) {
        total.add(1, ordering: .relaxed)
        Console.note("kvctl: \(key) is not copied, and is unchanged on the target: \(reason)")
    }
}
