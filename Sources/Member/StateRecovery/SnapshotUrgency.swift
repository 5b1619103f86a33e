import Synchronization

/// Sets the speed of the snapshot that is being saved. The engine's thread reports the debt, and
/// the saving thread its progress.
///
/// The debt is the share of its room that the log has used up since the snapshot began (see
/// `SnapshotPolicy`). The snapshot works just hard enough to end before the room does:
///
///     debt − progress / 2     up to 0.1     gentle
///                             up to 0.25    steady
///                             above         full; further above, the engine holds writes back
package final class SnapshotUrgency: Sendable {
    package enum Speed: Sendable {
        /// With pauses, on a thread that gives way to all others.
        case gentle
        /// On the same thread, without pauses.
        case steady
        /// On a thread of the usual priority.
        case full
    }

    private let debt = Atomic(0.0)
    private let done = Atomic(0.0)
    private let isAwaited = Atomic(false)

    package init() {}

    /// The share of the work that is done, from 0 to 1.
    package internal(set) var progress: Double {
        get { done.load(ordering: .relaxed) }
        set { done.store(newValue, ordering: .relaxed) }
    }

    package var speed: Speed {
        let lag = debt.load(ordering: .relaxed) - progress / 2
        if isAwaited.load(ordering: .relaxed) || lag > 0.25 { return .full }
        return lag > 0.1 ? .steady : .gentle
    }

    /// Prepares for the next snapshot.
    package func reset() {
        progress = 0
        report(debt: 0)
        isAwaited.store(false, ordering: .relaxed)
    }

    package func report(debt share: Double) { debt.store(share, ordering: .relaxed) }

    /// Runs the rest of the snapshot at full speed, because other work waits for it.
    package func hurry() { isAwaited.store(true, ordering: .relaxed) }
}
