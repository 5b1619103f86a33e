import StateMachine

/// The figures from which an owner computes the space that a member needs on its volume.
package struct SpaceDemand: Sendable {
    /// The size of a snapshot of the present state before compression, at most.
    package var stateBytes: Int
    /// The log after the newest durable snapshot.
    package var logBytes: Int
    /// The most log that can follow a snapshot: see `SnapshotPolicy`.
    package var logBytesMax: Int
    /// How much of the next snapshot is on the volume already, from 0 to 1.
    package var writtenShare: Double
}

extension Engine {
    package var spaceDemand: SpaceDemand {
        let stateBytes = state.keyBytes + state.historyBytes
        return SpaceDemand(
            stateBytes: stateBytes, logBytes: snapshots.unsavedLogBytes,
            logBytesMax: stateBytes + configuration.snapshotSlackBytes,
            writtenShare: snapshots.writtenShare)
    }
}
