import Cluster
import Logging
import Raft
import RaftModel
import StateMachine

/// Applies committed entries, in the same order on every member.
extension Engine {
    func apply(_ entries: [Entry]) {
        for entry in entries {
            let applied = state.apply(entry, monotonic: now, wall: wallNow)
            switch applied {
            case .nothing: break
            case .command(let outcome): commandApplied(outcome, entry)
            case .confChange(let change, let result): confChangeApplied(change, result, entry)
            case .unknown(let problem):
                return stopServing(.unknownCommand(index: entry.index, problem: problem))
            }
            let entryBytes = entry.data.count + 64
            policy.applied(entryBytes: entryBytes)
            untrimmedBytes += entryBytes
            noteContentHash(at: entry.index)
            guard stopReason == nil, !raft.needsStateTransfer else { break }
        }
        if isEstablishedLeader { catchingUp.learnt(appliedIndex) }
        state.moveChanges(into: &effects.changes)
        if let garbage = state.collectGarbage() { effects.garbage.append(garbage) }
    }

    private func commandApplied(_ command: Applied.Outcome, _ entry: Entry) {
        let at = AppliedAt(raftIndex: entry.index, raftTerm: entry.term)
        let outcome: Outcome = command.result.map { .applied($0, at) } ?? .readable
        if let note = command.note { take(note) }
        guard let owner = pending.take(command.id) else { return }
        settleSent(through: command.id)
        catchingUp.learnt(entry.index)
        switch owner {
        case .client(let ticket): effects.answers.append((ticket, outcome))
        case .publication: published()
        case .memberChange(let ticket, let kind): answerLearnerChange(ticket, kind, command)
        // This id belongs to a conf change, so no command has it.
        case .promotion: break
        case .timeMark(let askedAt): timeMarkApplied(askedAt: askedAt)
        }
    }

    private func take(_ note: Applied.ClusterNote) {
        switch note {
        case .synced(let time): synced(time)
        case .hashReported(let report): hashReported(report)
        case .learner(let id, let result): learnerChanged(id, result)
        case .attributesUnreadable(let id):
            serverLog.warning("member \(id) published what is no JSON of a member")
        case .versionUnreadable(let text):
            serverLog.warning("the cluster version is set to \(text), which is no version")
        case .versionTooHigh(let text, let fault):
            serverLog.critical("\(fault)")
            stopServing(.clusterVersionTooHigh(text))
        case .versionSet(let version, let old?):
            isVersionProposed = false
            serverLog.notice(
                "updated the cluster version from \(old.majorMinor) to \(version.majorMinor)")
        case .versionSet(let version, nil):
            isVersionProposed = false
            serverLog.notice("set the initial cluster version to \(version.majorMinor)")
        }
    }

    func stopServing(_ reason: StopReason) {
        guard stopReason == nil else { return }
        stopReason = reason
        effects.stop = reason
        // A removal is intended. The owner logs it, because it may hear of it first.
        if reason != .removedFromCluster { serverLog.critical("\(reason)") }
    }
}
