import Cluster
import RaftModel

/// Keeps `HistoryFile` up to date. A member that has just settled takes no message until the file
/// says so. After a crash it would otherwise offer one history's entries to another.
struct HistoryNote {
    /// Raft repeats the messages beyond these.
    private static let heldMax = 256
    private static let pauseAfterFailure: Int64 = 1_000_000_000

    private var saved: HistoryClaim
    private var nextAttemptAt: Int64? = .min
    private var held: [Message]?
    private(set) var hasFailed = false

    init(saved: HistoryClaim) { self.saved = saved }

    var isHolding: Bool { held != nil }
    var isSaving: Bool { nextAttemptAt == nil }

    mutating func hold(_ messages: [Message]) {
        held = Array(((held ?? []) + messages.map(\.withoutWallTime)).prefix(Self.heldMax))
    }

    /// Returns whether the claim is to be written now.
    mutating func beginSaving(_ claim: HistoryClaim, now: Int64) -> Bool {
        // A restart would otherwise fence a member whose cluster has kept its quorum.
        let isNeeded = claim.isWorthSaving || claim.outlived != saved.outlived
        guard isNeeded, claim != saved, let nextAttemptAt, nextAttemptAt <= now else {
            return false
        }
        self.nextAttemptAt = nil
        return true
    }

    /// Returns the messages that have waited for this.
    mutating func wasSaved(_ claim: HistoryClaim) -> [Message] {
        (saved, nextAttemptAt, hasFailed) = (claim, .min, false)
        return claim.stage == .settled ? held.take() ?? [] : []
    }

    mutating func failed(now: Int64) {
        (nextAttemptAt, hasFailed) = (now + Self.pauseAfterFailure, true)
    }
}

extension Message {
    /// The receiver would take the time in a message that was held for the present one.
    var withoutWallTime: Message {
        var message = self
        if kind == .voteResponse || kind == .heartbeatResponse { message.toldTime = 0 }
        return message
    }
}

extension HistoryClaim {
    /// A dir without the file counts as inherited, so a dir that etcd may take back gets none.
    var isWorthSaving: Bool { history != .inherited }
}
