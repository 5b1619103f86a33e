import KVClient
import Synchronization

/// The target's keys that come from the source. They go with the source's, also without `--prune`.
final class MirroredKeys: Sendable {
    private struct State {
        /// Both tables have the `removalCount` at the time of the entry.
        var keys: [ByteString: Int] = [:]
        var removedDirectories: [ByteString: Int] = [:]
        var removalCount = 0
        var sweepCount = 1024

        var heldCount: Int { keys.count + removedDirectories.count }

        func contains(_ key: ByteString) -> Bool {
            guard let time = keys[key] else { return false }
            return removedDirectories.isEmpty
                || !key.parents.contains { removedDirectories[ByteString($0)] ?? 0 > time }
        }
    }

    private let state = Mutex(State())

    var heldCount: Int { state.withLock { $0.heldCount } }

    func contains(_ key: ByteString) -> Bool { state.withLock { $0.contains(key) } }

    /// A key is recorded before its write, and forgotten after its removal, because either can
    /// fail.
    func record(_ key: ByteString, exists: Bool) {
        state.withLock { $0.keys[key] = exists ? $0.removalCount : nil }
    }

    /// The keys below a removed directory have no events. They are freed when the tables have
    /// doubled, because a search for each removal would slow a large mirror.
    func forget(below directory: ByteString) {
        state.withLock { state in
            state.removalCount += 1
            state.removedDirectories[directory] = state.removalCount
            guard state.heldCount >= state.sweepCount else { return }
            state.keys = state.keys.filter { [state] in state.contains($0.key) }
            state.removedDirectories = [:]
            state.sweepCount = 2 * state.keys.count + 1024
        }
    }
}
