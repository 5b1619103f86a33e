internal import V2Store

/// Identifies a watch of any API. The client port issues it, and a store passes it back with each
/// event.
///
///     | thread: 8 bits | index on that thread: 24 bits | generation of the index: 32 bits |
@usableFromInline package struct WatchID: Hashable, Sendable {
    package static let indicesMax = 1 << 24

    @usableFromInline package let rawValue: UInt64

    @inlinable package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Returns the first id of an index, which must be below `indicesMax`.
    package init(thread: UInt8, index: Int) {
        rawValue = UInt64(thread) << 56 | UInt64(index) << 32
    }

    package var thread: Int { Int(rawValue >> 56) }

    /// Small, and unique among the open watches of a thread, so an array can map it to a watch.
    @inlinable package var index: Int { Int(rawValue >> 32 & 0xFF_FFFF) }

    /// The id of the next watch with the same index.
    package var successor: WatchID {
        WatchID(rawValue: rawValue & ~0xFFFF_FFFF | (rawValue &+ 1) & 0xFFFF_FFFF)
    }
}

extension StateChanges {
    /// Appends each change to the element of its watch's thread, and keeps the order.
    package func distribute(to threads: inout [StateChanges]) {
        for thread in threads.indices where !v3Histories.isEmpty {
            threads[thread].v3Histories = v3Histories
            threads[thread].historyNumber = historyNumber
        }
        for notification in v2Notifications {
            let thread = WatchID(rawValue: notification.watcher.rawValue).thread
            threads[thread].v2Notifications.append(notification)
        }
        for watcher in v2EndedWatches {
            let thread = WatchID(rawValue: watcher.rawValue).thread
            threads[thread].v2EndedWatches.append(watcher)
            threads[thread].v2History = v2History
        }
    }
}
