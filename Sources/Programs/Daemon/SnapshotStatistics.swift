import Metrics
import MemberDriver
import StateRecovery
import Storage

/// Statistics of the snapshots that this member has made since its start. Used on the event loop.
final class SnapshotStatistics {
    private(set) var saves = DurationHistogram(firstNanoseconds: 1_000_000, boundsCount: 14)
    /// The time for encoding the state, without writing.
    private(set) var marshallings = DurationHistogram(firstNanoseconds: 1_000_000, boundsCount: 14)
    private(set) var failureCount: UInt64 = 0
    /// Failures of the check that reads a written snapshot.
    private(set) var failedReadBackCount: UInt64 = 0
    /// The failure of the last snapshot; nil if it was saved.
    private(set) var lastFailure: Failure?
    private(set) var writtenBytes: UInt64 = 0
    private(set) var lastFileBytes: UInt64 = 0
    private(set) var lastStateBytes: UInt64 = 0
    private(set) var purgedCount: UInt64 = 0

    enum Failure: Sendable {
        case write
        case readBack
    }

    func note(_ saved: SavedSnapshot) {
        saves.record(nanoseconds: saved.nanoseconds)
        marshallings.record(nanoseconds: saved.marshallingNanoseconds)
        writtenBytes += UInt64(saved.fileBytes)
        lastFileBytes = UInt64(saved.fileBytes)
        lastStateBytes = UInt64(saved.stateBytes)
        purgedCount += UInt64(saved.purgedPaths.count)
        lastFailure = nil
    }

    func note(_ error: SnapshotError) {
        failureCount += 1
        failedReadBackCount += error.isFailedReadBack ? 1 : 0
        lastFailure = error.isFailedReadBack ? .readBack : .write
    }
}
