internal import V2Store
internal import V3Store

/// Bounds the changes that wait for a client thread. Those of v3 are merged here. Those of v2 stay
/// in their deliveries, and are measured here.
package struct WaitingChanges: Sendable {
    /// v3 watchers can be behind by this many compactions. One more costs them the oldest events.
    package static let versionsMax = 16
    /// Events that have left the history may take as much memory as the history, within this range.
    private static let bytesLimits = (16 << 20)...(64 << 20)
    /// About the memory of a delivery without its events.
    private static let deliveryBytes = 256

    private var versions: [HistoryView] = []
    private var historyNumber: UInt64 = 0
    private var eventBytes = 0
    private var oldestIndex = UInt64.max

    package init() {}

    /// Takes the v3 histories out of `changes`, and measures its v2 events.
    package init(taking changes: inout StateChanges) {
        swap(&versions, &changes.v3Histories)
        historyNumber = changes.historyNumber
        guard let first = changes.v2Notifications.first else { return }
        oldestIndex = first.event.index
        eventBytes = Self.deliveryBytes
        var counted: UInt64?
        for notification in changes.v2Notifications {
            eventBytes += MemoryLayout<Notification>.stride
            // All watchers of an event share it.
            if notification.event.index != counted {
                eventBytes += notification.event.footprintBytes
            }
            counted = notification.event.index
        }
    }

    package var hasV3Histories: Bool { !versions.isEmpty }

    /// Adds the changes of a later turn. Returns the versions that are needless now, so that the
    /// caller can free them outside its lock.
    package mutating func merge(_ later: WaitingChanges) -> WaitingChanges {
        eventBytes += later.eventBytes
        oldestIndex = min(oldestIndex, later.oldestIndex)
        var needless = WaitingChanges()
        guard !later.versions.isEmpty else { return needless }
        guard !versions.isEmpty, historyNumber == later.historyNumber else {
            needless.versions = exchange(&versions, with: later.versions)
            historyNumber = later.historyNumber
            return needless
        }
        for version in later.versions {
            // A version has all events of an earlier one, unless a compaction lies between them.
            if versions.last?.compactRevision == version.compactRevision {
                needless.versions.append(versions.removeLast())
            } else if versions.count >= Self.versionsMax {
                needless.versions.append(versions.removeFirst())
            }
            versions.append(version)
        }
        return needless
    }

    /// Whether the v2 events keep too much memory alive. Those in the history cost nothing.
    package func isOverLimit(_ history: HistoryBounds) -> Bool {
        let limits = Self.bytesLimits
        return oldestIndex < history.oldestIndex
            && eventBytes > min(max(history.bytesMax, limits.lowerBound), limits.upperBound)
    }

    /// Puts the v3 histories into the changes of the last delivery.
    package func complete(_ changes: inout StateChanges) {
        (changes.v3Histories, changes.historyNumber) = (versions, historyNumber)
    }
}

extension MemberState {
    /// Ends the v2 streams of a client thread, and returns the changes that tell it so. Long polls
    /// stay, because each gets one event at most.
    package func cutStreams(ofThread thread: Int) -> StateChanges {
        var changes = StateChanges()
        changes.v2CutStreams = v2Store.cancelFeedMembers {
            WatchID(rawValue: $0.rawValue).thread == thread
        }
        return changes
    }
}
