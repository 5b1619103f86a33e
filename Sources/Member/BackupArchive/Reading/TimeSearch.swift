package import RaftModel
package import StateMachine

/// Finds the last entry of a wall time. Entries have no times, so it takes the known times on both
/// sides: SYNC commands, `TimeStamp`s, and the snapshot from which it begins.
///
///     ─── before ─── write ── write ─── after ───▶
///                 ▲ the time
///
/// The result has every write up to the time, and none from more than `tolerance` after it.
package struct TimeSearch {
    static let tolerance: Int64 = 1_000_000_000
    /// A write follows the last SYNC before it within this time.
    private static let idleSync: Int64 = 10_000_000_000

    private let time: Int64
    private var before: (stamp: TimeStamp, term: UInt64)?
    private var after: Int64?
    private var term: UInt64
    /// The last entry with the term of `before`, and the terms of the writes since `before`.
    private var endOfTerm: UInt64 = 0
    private var writeTerms: Set<UInt64> = []
    /// The last known time that followed a write.
    private var writtenAt: Int64 = 0
    /// Whether the leader was writing two SYNCs a second at `before`, and would go on.
    private var wasBusy = false
    private var found: (index: UInt64, reliesOnLeader: Bool)?

    /// - Parameter term: the term of the snapshot from which the search begins.
    package init(for time: Int64, term: UInt64) { (self.time, self.term) = (time, term) }

    /// Whether later entries make no difference.
    package var isDone: Bool { after != nil }
    /// nil if the log does not tell.
    package var index: UInt64? { found?.index }

    package mutating func take(_ entry: Entry) {
        guard !isDone else { return }
        term = entry.term
        if let time = entry.wallTime {
            return take(time, at: entry.index, covering: entry.index - 1)
        }
        if term == before?.term { endOfTerm = entry.index }
        if !entry.data.isEmpty, !entry.isSync { writeTerms.insert(term) }
    }

    /// Takes a time at which the last entry so far, `index`, was the last of the cluster.
    package mutating func take(_ time: Int64, at index: UInt64) {
        if !isDone { take(time, at: index, covering: index) }
    }

    private mutating func take(_ known: Int64, at index: UInt64, covering last: UInt64) {
        let known = max(0, known)
        guard known <= time else {
            after = known
            let isNear = before != nil && known - time <= Self.tolerance
            found = isNear ? (last, false) : found ?? resultBeforeDistantTime
            return
        }
        if !writeTerms.isEmpty { writtenAt = known }
        wasBusy =
            known - (before?.stamp.time ?? 0) < Self.tolerance
            && known - writtenAt < 2 * Self.tolerance
        (before, endOfTerm, writeTerms) = ((TimeStamp(index: index, time: known), term), index, [])
        found = known == time ? (index, false) : nil
    }

    /// A leader follows each write with a SYNC within a second, unless it stalls or ends.
    private var resultBeforeDistantTime: (index: UInt64, reliesOnLeader: Bool)? {
        guard let (stamp, oldTerm) = before else { return nil }
        guard !writeTerms.isEmpty else { return (stamp.index, false) }
        // A busy leader has stalled, either before or after the writes.
        guard term != oldTerm else { return wasBusy ? nil : (stamp.index, true) }
        guard writeTerms.isSubset(of: [oldTerm, term]) else { return nil }
        guard writeTerms.contains(oldTerm) else { return (stamp.index, true) }
        // The old leader has ended before its next SYNC was due.
        return wasBusy || time - stamp.time >= Self.idleSync ? (endOfTerm, true) : nil
    }

    /// Whether `index` holds. An etcd 3 follows no write with a SYNC.
    ///
    /// - Parameter state: the state after `index`.
    package func holds(for state: MemberState, isEtcd3s: Bool = false) -> Bool {
        found.map { !$0.reliesOnLeader || !(isEtcd3s || state.logMode != .own) } ?? false
    }

    /// Says why there is no result, with the nearest times that have one.
    package var refusal: String {
        let reason =
            switch (before, after) {
            case (nil, nil): "it has no times"
            case (nil, let first?): "its times begin at \(RestorePoint.text(first))"
            case (_?, nil): "its times end before that"
            case (_?, _?): "the writes around it have no times"
            }
        let nearest = RestorePoint.nearest(
            before.map { .time($0.stamp.time) }, after.map { .time($0) })
        return "what was committed at \(RestorePoint.text(time)) cannot be determined: \(reason). "
            + (before == nil && after == nil ? "Give an index or a revision." : nearest)
    }
}

extension Entry {
    /// The time of a SYNC as clients are told it, in Unix nanoseconds; nil for other entries.
    package var wallTime: Int64? {
        withSync { $0.path.isEmpty ? $0.leaderTime &+ (WallStamp($0)?.offset ?? 0) : nil }
    }

    /// A `HashReport` has the form of a SYNC, too.
    fileprivate var isSync: Bool { withSync { _ in true } ?? false }

    private func withSync<Value>(_ body: (RequestView) -> Value?) -> Value? {
        guard kind == .normal, LogCommand(data) == .v2 else { return nil }
        return data.withUnsafeBytes { bytes in
            guard let view = try? RequestView.decode(bytes), view.method == .sync else {
                return nil
            }
            return body(view)
        }
    }
}
