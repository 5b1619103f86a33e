import RaftModel

/// This member's conf changes that are not applied yet, in order of arrival.
///
/// A leader accepts one conf change at a time and replaces any other by an empty entry. So they are
/// proposed one after the other:
///
///     waiting ──its turn──▶ proposed ──applied──▶ gone
///                 ▲            │
///                 └─ refused ──┘   by this member as leader; proposed again when the conf change
///                                  before it is applied
///
/// This member does not hear of a refusal by another leader, nor of a lost message. So a change
/// that is not applied within `repeatInterval` is proposed again, if a second copy has no effect:
/// an id is added once and removed once. A second copy of an update could undo a later one. So an
/// update makes way for the next change, and its client waits until it is applied or times out.
struct MemberChangeQueue {
    private struct Change {
        let change: ConfChange
        let entry: Entry
        /// Whether `--strict-reconfig-check` applies to it.
        let isGuarded: Bool
        /// Monotonic nanoseconds, or nil if not proposed yet.
        var proposedAt: Int64?
        /// Set if it was refused: it can be proposed again when this index is applied.
        var refusedUntil: UInt64?
        /// Whether a copy before the last was not refused. It is why a leader refuses a repeat.
        var hasEarlierCopy = false

        var id: UInt64 { change.id }
        var isRepeatable: Bool { change.kind != .update }
        var mayBeInLog: Bool { hasEarlierCopy || (proposedAt != nil && refusedUntil == nil) }
    }

    private var changes: [Change] = []

    var isEmpty: Bool { changes.isEmpty }

    /// `mayBeInLog` says whether a leader may have accepted the change already.
    typealias Queued = (change: ConfChange, isGuarded: Bool, mayBeInLog: Bool)

    var first: Queued? { changes.first.map { ($0.change, $0.isGuarded, $0.mayBeInLog) } }

    mutating func add(_ change: ConfChange, isGuarded: Bool = false) {
        changes.append(
            Change(
                change: change, entry: Entry(kind: .confChange, data: change.encoded()),
                isGuarded: isGuarded && change.kind != .update))
    }

    /// Returns the change to propose now, or nil. Call `proposed` if Raft accepts it.
    mutating func due(now: Int64, applied: UInt64, repeatInterval: Int64) -> Entry? {
        while let first = changes.first {
            guard let proposedAt = first.proposedAt else { return first.entry }
            let isOverdue = now - proposedAt >= repeatInterval
            if let index = first.refusedUntil {
                return applied >= index || isOverdue ? first.entry : nil
            }
            guard isOverdue else { return nil }
            if first.isRepeatable { return first.entry }
            changes.removeFirst()
        }
        return nil
    }

    /// The change that was due is proposed.
    mutating func proposed(now: Int64) {
        precondition(!changes.isEmpty, "only what is due is proposed")
        changes[0].hasEarlierCopy = changes[0].mayBeInLog
        changes[0].proposedAt = now
        changes[0].refusedUntil = nil
    }

    /// This leader refused the change. It is proposed again when `index` is applied, or after
    /// `repeatInterval`.
    mutating func refused(_ id: UInt64, until index: UInt64) {
        guard let position = changes.firstIndex(where: { $0.id == id }) else { return }
        changes[position].refusedUntil = index
    }

    /// The change was applied.
    mutating func settled(_ id: UInt64) { changes.removeAll { $0.id == id } }

    mutating func removeAll(where isGivenUp: (UInt64) -> Bool) {
        changes.removeAll { isGivenUp($0.id) }
    }

    mutating func removeThoseInLog() { changes.removeAll(where: \.mayBeInLog) }
}
