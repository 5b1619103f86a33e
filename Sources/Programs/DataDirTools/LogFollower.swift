import Cluster
import ProtoWire
import RaftModel
import StateMachine
import Storage

/// Applies the committed entries of a log while the log is read.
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
    private(set) var replay: LogReplay
    private var commit: UInt64 = 0
    private(set) var problem: Problem?
    /// Whether the target has been reached.
    private(set) var isDone = false
    /// The time of the first SYNC after the target time, in Unix nanoseconds.
    private(set) var laterTime: Int64?

    /// - Parameter state: the state at `snapshot`.
    init(_ state: MemberState, from snapshot: WALSnapshotRecord, until target: RestorePoint) {
        (self.state, self.snapshot, self.target) = (state, snapshot, target)
        replay = LogReplay(from: snapshot)
        isDone = snapshot.index > 0 && target.isReached(by: state)
    }

    /// Returns false if no more records are needed or can be used.
    func take(_ record: LogRecord) -> Bool {
        // The scan reports the damage.
        guard record.isIntact, problem == nil, !isComplete else { return false }
        if record.type == .snapshot, let taken = try? WALSnapshotRecord.decode(record.data) {
            guard replay.accountsFor(taken) else {
                problem = .broken(
                    "the log goes on from a snapshot of index \(taken.index) that was taken over "
                        + "from a leader, and has no entries up to it")
                return false
            }
            commit = max(commit, taken.index)
        }
        if let code = replay.take(record.type, record.data) {
            problem = reason(code)
            return false
        }
        if record.type == .state || record.type == .snapshot {
            commit = max(commit, replay.hardState.commit)
            applyCommitted()
        }
        return problem == nil && !isComplete
    }

    /// The log must also confirm the snapshot and say whose it is.
    private var isComplete: Bool { isDone && replay.hasSnapshot && replay.metadata != nil }

    /// Call at the end of the log.
    ///
    /// - Parameter applied: an index that the member is known to have applied.
    func finish(applied: UInt64) {
        guard problem == nil, !isComplete else { return }
        if let code = replay.finish() {
            problem = reason(code)
            return
        }
        commit = max(commit, applied)
        applyCommitted()
        applyWritesOfSoleVoter()
    }

    /// The only voter commits an entry by saving it, and answers before its log says so. A conf
    /// change may end that.
    private func applyWritesOfSoleVoter() {
        guard let own = replay.metadata?.memberID, state.membership.ids == [own],
            let last = ForcedCluster.kept(replay.entries, commit: commit).last
        else { return }
        commit = max(commit, last.index)
        applyCommitted()
    }

    private func reason(_ code: WALError.Code) -> Problem {
        switch code {
        case .snapshotNotInLog(let index, _):
            return .otherSnapshot("the log does not have the entry \(index) that it is of")
        case .snapshotMismatch(let index, let expected, let found) where index == snapshot.index:
            return .otherSnapshot(
                "the log has entry \(index) of term \(found), the snapshot is of \(expected)")
        case .indexGap(let expected, let found):
            return .broken(
                "entry \(found) follows entry \(expected - 1): what lies between is not there")
        default: return .broken(WALError(code, file: "").problem)
        }
    }

    private func applyCommitted() {
        guard replay.hasSnapshot else { return }
        for entry in replay.entries {
            guard entry.index <= commit, problem == nil, !isDone else { break }
            apply(entry)
        }
        replay.advanceSnapshot(to: state.appliedIndex)
    }

    private func apply(_ entry: Entry) {
        if case .time(let time) = target, let synced = Self.syncTime(entry), synced > time {
            (isDone, laterTime) = (true, synced)
            return
        }
        if let text = state.follow(entry) {
            problem = .broken(text)
            return
        }
        isDone = target.isReached(by: state)
    }

    private static func syncTime(_ entry: Entry) -> Int64? {
        guard entry.kind == .normal else { return nil }
        return entry.data.withUnsafeBytes { bytes in
            guard let view = try? RequestView.decode(bytes), view.method == .sync else {
                return nil
            }
            return view.leaderTime &+ (WallStamp(view)?.offset ?? 0)
        }
    }
}
