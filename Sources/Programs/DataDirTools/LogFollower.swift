import ProtoWire
import RaftModel
import StateMachine
import StateRecovery
import Storage

/// Applies the committed entries of a log while the log is read, up to a `RestorePoint`.
///
/// It reads no further than its target. It takes records as `--rejoin` does, by `CommittedLog`, and
/// applies entries as a start does, by `ReplayedLog`.
///
/// Keeps only the entries that may not be committed, so a log of any length takes no more memory
/// than its store.
final class LogFollower {
    enum Problem: Error {
        /// The log does not contain the snapshot. An older snapshot may do.
        case otherSnapshot(String)
        case broken(String)
    }

    let state: MemberState
    private let snapshot: WALSnapshotRecord
    private let target: RestorePoint
    private var log: CommittedLog
    private var replayed: ReplayedLog
    private(set) var problem: Problem?
    /// Whether the target has been reached.
    private(set) var isDone = false
    /// Whether an etcd 3 has written to v3 in an entry that had no effect here.
    private(set) var hasSkippedV3 = false
    /// For a time. The follower stops at the next SYNC, which can be after the search's result.
    private(set) var search: TimeSearch?

    /// - Parameter state: the state of a snapshot, or the empty one.
    init(_ state: MemberState, until target: RestorePoint) {
        (self.state, self.target) = (state, target)
        snapshot = WALSnapshotRecord(index: state.appliedIndex, term: state.appliedTerm)
        log = CommittedLog(after: snapshot)
        replayed = ReplayedLog(reading: state, within: Progress.ceiling)
        isDone = snapshot.index > 0 && target.isReached(by: state)
        guard case .time(let time) = target else { return }
        search = TimeSearch(for: time, term: snapshot.term)
        if let synced = state.clock.synced { search?.take(synced, at: snapshot.index) }
    }

    var replay: LogReplay { log.replay }

    /// Returns false if no more records are needed or can be used.
    func take(_ record: LogRecord) -> Bool {
        guard problem == nil, !isComplete else { return false }
        switch log.take(record) {
        case .damage?: return false  // The scan reports it.
        case .snapshot(let index)?:
            problem = .broken(
                "the log continues from a snapshot of index \(index) that was received from a "
                    + "leader, and has no entries up to it")
        case .misfit(let code)?: problem = reason(code)
        case nil where record.type == .state || record.type == .snapshot:
            applyEntries { $0.index <= log.commit }
        case nil: break
        }
        return problem == nil && !isComplete
    }

    /// The log must also confirm the snapshot and say whose it is.
    private var isComplete: Bool { isDone && replay.hasSnapshot && replay.metadata != nil }

    /// Call at the end of the log.
    ///
    /// - Parameter mark: see `MemberState.knowsCommitted`.
    func finish(mark: CommitMarkContents?) {
        guard problem == nil, !isComplete else { return }
        problem = replay.finish().map(reason)
        guard let own = replay.metadata?.memberID else { return }
        applyEntries {
            $0.index <= log.commit || state.knowsCommitted($0, savedBy: own, mark: mark)
        }
    }

    private func reason(_ code: WALError.Code) -> Problem {
        switch code {
        case .snapshotNotInLog(let index, _):
            return .otherSnapshot("the log does not have the snapshot's entry \(index)")
        case .snapshotMismatch(let index, let expected, let found) where index == snapshot.index:
            return .otherSnapshot(
                "the log has entry \(index) of term \(found), the snapshot has term \(expected)")
        case .indexGap(let expected, let found):
            return .broken(
                "entry \(found) follows entry \(expected - 1): the entries between them are missing"
            )
        default: return .broken(WALError(code, file: "").problem)
        }
    }

    private func applyEntries(while isCommitted: (Entry) -> Bool) {
        guard replay.hasSnapshot else { return }
        for entry in replay.entries {
            guard problem == nil, !isDone, isCommitted(entry) else { break }
            apply(entry)
        }
        log.replay.advanceSnapshot(to: state.appliedIndex)
    }

    private func apply(_ entry: Entry) {
        search?.take(entry)
        if search?.isDone == true {
            isDone = true
            return
        }
        if !state.v3.isOn, EtcdLogSign(entry) == .v3Write { hasSkippedV3 = true }
        if let text = replayed.follow(entry, on: state) {
            problem = .broken(text)
            return
        }
        isDone = target.isReached(by: state)
    }
}
