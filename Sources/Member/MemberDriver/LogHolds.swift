import RaftModel

/// Decides how far the log is released, so that no snapshot overtakes a follower that catches up.
///
///     ──── released ────┤ a follower's hold ──────────┤ oldest snapshot ────────▶
///                       └ the release that is put off ┘
///
/// A hold moves with the follower's acknowledgements. It ends when the follower has reached the log
/// in memory, or makes no progress. A release is put off only while the log grows by its allowance.
struct LogHolds {
    private struct Hold {
        /// The follower needs the entries after this one.
        var index: UInt64
        /// Monotonic nanoseconds.
        var movedAt: Int64
    }

    /// A follower can take this long to install a large snapshot.
    static var patience: Int64 { 60_000_000_000 }

    private var holds: [MemberID: Hold] = [:]
    /// Releases that are put off, oldest first, each until `grownBytes` exceeds its limit.
    private var waiting: [(index: UInt64, grownBytesMax: Int)] = []
    private var grownBytes = 0
    private var releasedIndex: UInt64 = 0

    var hasFollowers: Bool { !holds.isEmpty }
    var hasWaitingRelease: Bool { !waiting.isEmpty }

    /// Returns how much the log may grow while a release waits. A follower needs about the time of
    /// a snapshot's transfer to catch up, so a large state gets more. The disk must not fill.
    static func allowance(stateBytes: Int, freeBytes: Int?) -> Int {
        min(max(1 << 30, 2 * stateBytes), (freeBytes ?? .max) / 4)
    }

    // MARK: Followers

    /// The follower is read the entries after `index`. That alone is no progress.
    mutating func feed(_ member: MemberID, after index: UInt64, now: Int64) {
        let hold = holds[member] ?? Hold(index: index, movedAt: now)
        holds[member] = Hold(index: min(hold.index, index), movedAt: hold.movedAt)
    }

    /// The follower is sent the snapshot at `index`, or has received it.
    mutating func restart(_ member: MemberID, after index: UInt64, now: Int64) {
        holds[member] = Hold(index: index, movedAt: now)
    }

    mutating func end(_ member: MemberID) { holds[member] = nil }

    /// - Parameters:
    ///   - firstInMemory: the first entry of the log in memory.
    ///   - match: the last entry that a member has acknowledged; nil if it is no follower.
    mutating func update(firstInMemory: UInt64, now: Int64, match: (MemberID) -> UInt64?) {
        for (member, var hold) in holds {
            guard let match = match(member), match + 1 < firstInMemory else {
                end(member)
                continue
            }
            if match > hold.index { hold = Hold(index: match, movedAt: now) }
            holds[member] = now - hold.movedAt < Self.patience ? hold : nil
        }
    }

    // MARK: Releases

    /// No snapshot needs the log up to `index` any more.
    mutating func allowRelease(through index: UInt64, allowance: Int) {
        guard index > waiting.last?.index ?? releasedIndex else { return }
        waiting.append((index, grownBytes + allowance))
    }

    mutating func logGrew(by bytes: Int) { grownBytes += bytes }

    /// Returns the index up to which the log is to be released now, or nil if it has not risen.
    ///
    /// - Parameter offered: the oldest snapshot that is being sent. The log after it stays.
    mutating func nextRelease(offered: UInt64?, isDiskFull: Bool) -> UInt64? {
        guard var index = waiting.last?.index else { return nil }
        if !isDiskFull {
            let overdue = waiting.last { grownBytes > $0.grownBytesMax }?.index ?? 0
            let held = holds.values.lazy.map(\.index).min() ?? index
            index = min(index, max(held, overdue), offered ?? index)
        }
        guard index > releasedIndex else { return nil }
        releasedIndex = index
        waiting.removeAll { $0.index <= index }
        return index
    }
}
