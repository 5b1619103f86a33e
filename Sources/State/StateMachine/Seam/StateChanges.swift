package import V2Store

/// The effects of applied entries and snapshots on watches, in the order of their delivery.
package struct StateChanges: Sendable {
    package var v2Notifications: [Notification] = []
    /// Watches that missed events when a snapshot replaced the state. A feed that they were in
    /// may have notifications from after the gap, so they end before those.
    package var v2EndedWatches: [WatcherID] = []
    /// The bounds of the history that those watches are told of. Valid only if there are any.
    package var v2History: (oldestIndex: UInt64, storeIndex: UInt64) = (0, 0)

    package init() {}

    package var isEmpty: Bool { v2Notifications.isEmpty && v2EndedWatches.isEmpty }

    /// Keeps the memory for the next turn.
    package mutating func removeAll() {
        v2Notifications.removeAll(keepingCapacity: true)
        v2EndedWatches.removeAll()
    }
}

/// Removed keys that take long to free. Their owner releases them on a thread that can block.
package struct Garbage: Sendable {
    let v2Content: RemovedContent
}
