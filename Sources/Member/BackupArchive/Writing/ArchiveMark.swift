package import Cluster
package import StateMachine
import StateRecovery
package import Storage

/// An applied and durable state, up to which the log is to be archived.
package struct ArchiveMark: Sendable {
    package let point: ArchivePoint
    package let header: SnapshotHeader
    package let history: ClusterHistory
    /// A change begins a new folder. See `MemberState.historyNumber`.
    package var historyNumber: UInt64
    /// The nanoseconds by which the wall clock may be ahead. Retention does not count them.
    package var clockLead: Int64 = 0
    let stamps: [TimeStamp]

    /// - Parameter now: the wall clock in Unix nanoseconds.
    package init(
        _ state: MemberState, of owner: WALMetadata, now: Int64, times: ObservedTimes = .init()
    ) {
        let seen = Array(times.stamps.prefix { $0.index <= state.appliedIndex })
        var end = ArchivePoint(state)
        end.time = max(end.time, seen.last?.time ?? 0)
        (point, stamps, history, historyNumber) = (end, seen, state.history, state.historyNumber)
        header = SnapshotHeader(
            state.image(), member: owner.memberID, cluster: owner.clusterID, createdAt: now)
    }

    /// The name of this state's snapshot. It is not known to be the state of any earlier time.
    var snapshotFile: ArchiveFile {
        var end = point
        end.time = max(end.time, header.createdAt)
        return ArchiveFile(end: end)
    }
}
