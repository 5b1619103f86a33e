internal import Synchronization
package import V2Store
package import V3Store

/// The effects of applied entries and snapshots on watches, in the order of their delivery.
package struct StateChanges: Sendable {
    package var v2Notifications: [Notification] = []
    /// Watches that missed events when a snapshot replaced the state. A feed that they were in
    /// may have notifications from after the gap, so they end before those.
    package var v2EndedWatches: [WatcherID] = []
    /// The bounds of the history that those watches are told of. Valid only if there are any.
    package var v2History: (oldestIndex: UInt64, storeIndex: UInt64) = (0, 0)
    /// Streams that end because their thread did not take their events in time.
    package var v2CutStreams: [WatcherID] = []
    /// The v3 history before each compaction of the turn, and then at its end. Empty if no revision
    /// was added. Watchers read their events from these.
    package var v3Histories: [HistoryView] = []
    /// The `MemberState.historyNumber` of `v3Histories`.
    package var historyNumber: UInt64 = 0

    package init() {}

    package var isEmpty: Bool { !namesWatches && v3Histories.isEmpty }

    /// Whether a watch is known to be concerned. `v3Histories` come with or without watchers.
    package var namesWatches: Bool {
        !v2Notifications.isEmpty || !v2EndedWatches.isEmpty || !v2CutStreams.isEmpty
    }

    /// Keeps the memory for the next turn.
    package mutating func removeAll() {
        v2Notifications.removeAll(keepingCapacity: true)
        v2EndedWatches.removeAll()
        v2CutStreams.removeAll()
        v3Histories.removeAll(keepingCapacity: true)
    }
}

/// Removed keys that take long to free. Their owner releases them on a thread that can block.
package struct Garbage: Sendable {
    let v2Content: RemovedContent?
    let v3: RevisionView?
    var image: StateImage?

    package var isOfV3: Bool { v3 != nil }
}

extension Garbage {
    package init(unused image: StateImage) {
        self.init(v2Content: nil, v3: nil, image: image)
    }
}

/// Brings garbage to another thread. The sender keeps no reference, so it is never the last owner.
package final class HandedOver: Sendable {
    private let garbage: Mutex<Garbage?>

    package init(_ garbage: consuming Garbage?) { self.garbage = Mutex(garbage) }

    package func free() { _ = garbage.withLock { $0.take() } }
}
