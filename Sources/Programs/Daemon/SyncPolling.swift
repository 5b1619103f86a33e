import ClientPort
import Glibc
import Platform

/// Polls for the sync of a lone write, so that the log's thread need not wake the engine.
///
/// The sync stays on the log's thread: on the engine's, a disk that stalls would take heartbeats,
/// reads and `/health` with it. Polling ends after `window`, and slower disks are rarely polled.
/// A member of a larger cluster does not poll, because it has to hear its peers meanwhile.
struct SyncPolling {
    private static let window: Int64 = 500_000
    private static let streakMin = 16

    let signal = SyncSignal()
    private let isPossible = Processors.usableCount > 1
    private var backoff = PollBackoff()
    /// Batches in a row that had one entry.
    private var streak = 0
    private var isSyncPending = false

    mutating func submitted(entryCount: Int) {
        guard entryCount > 0 else { return }
        (streak, isSyncPending) = (entryCount == 1 ? streak &+ 1 : 0, true)
    }

    /// Called after each turn. Returns the sequence that became durable, if polling was worthwhile
    /// and saw one.
    mutating func poll(if isAllowed: @autoclosure () -> Bool) -> UInt64? {
        defer { isSyncPending = false }
        guard isSyncPending, isPossible, streak >= Self.streakMin, isAllowed(), backoff.attempts()
        else { return nil }
        let sequence = signal.poll(for: Self.window)
        if sequence == nil { backoff.missed() } else { backoff.hit() }
        return sequence
    }
}
