/// Whether another cluster has replaced this member's, and whether `FenceFile` says so yet.
///
///     down ─▶ unsaved ⇄ saving ─▶ saved
enum Fence: Equatable {
    case down
    /// The time is in monotonic nanoseconds.
    case unsaved(nextAttemptAt: Int64)
    case saving
    case saved

    private static let pauseAfterFailure: Int64 = 5_000_000_000

    var isUp: Bool { self != .down }

    /// Returns whether the file is to be written now.
    mutating func beginSaving(now: Int64) -> Bool {
        guard case .unsaved(let nextAttemptAt) = self, nextAttemptAt <= now else { return false }
        self = .saving
        return true
    }

    mutating func endSaving(succeeded: Bool, now: Int64) {
        self = succeeded ? .saved : .unsaved(nextAttemptAt: now + Self.pauseAfterFailure)
    }
}
