internal import KVClient
internal import Synchronization

/// Changes that wait to be written, and the writer that waits for them.
final class PendingChanges: Sendable {
    private struct State {
        var changes: [KeysResponse] = []
        var renewals: [ByteString: MirroredNode] = [:]
        var skippedThrough: UInt64 = 0
        var isFinished = false
        var waiter: CheckedContinuation<Void, Never>?
    }

    private let state = Mutex(State())

    func add(_ change: KeysResponse) {
        wake { state in
            guard change.node.modifiedIndex > state.skippedThrough else { return }
            state.changes.append(change)
        }
    }

    func renew(_ key: ByteString, _ node: MirroredNode) { wake { $0.renewals[key] = node } }

    /// Drops the changes up to an index, including those that arrive later.
    func skip(through index: UInt64) {
        state.withLock { state in
            state.skippedThrough = index
            state.changes.removeAll { $0.node.modifiedIndex <= index }
        }
    }

    func finish() {
        wake { $0.isFinished = true }
    }

    private func wake(_ change: (inout State) -> Void) {
        let waiter = state.withLock { state in
            change(&state)
            defer { state.waiter = nil }
            return state.waiter
        }
        waiter?.resume()
    }

    /// Waits for changes and returns those that can be written concurrently; nil if no more will
    /// come.
    func next() async -> MirrorBatch? {
        while true {
            let (batch, isFinished) = state.withLock { state in
                var (batch, count) = (MirrorBatch(), 0)
                for change in state.changes {
                    guard batch.add(ByteString(change.node.key), MirrorBatch.Change(change)) else {
                        break
                    }
                    count += 1
                }
                state.changes.removeFirst(count)
                for (key, node) in state.renewals { batch.renew(key, node) }
                state.renewals = [:]
                return (batch, state.isFinished)
            }
            if !batch.changes.isEmpty { return batch }
            if isFinished { return nil }
            await withCheckedContinuation { continuation in
                let isReady = state.withLock { state in
                    guard state.changes.isEmpty, state.renewals.isEmpty, !state.isFinished else {
                        return true
                    }
                    state.waiter = continuation
                    return false
                }
                if isReady { continuation.resume() }
            }
        }
    }
}
