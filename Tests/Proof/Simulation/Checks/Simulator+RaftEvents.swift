import Models
import Raft

extension Simulator {
    /// Counts what happens inside the members' Raft. Some of it must never happen.
    func count(_ event: Raft.Event) {
        switch event {
        case .becameFollower: coverage.count(.followerAgain)
        case .becamePreCandidate: coverage.count(.preCandidate)
        case .becameCandidate: coverage.count(.candidate)
        case .becameLeader: coverage.count(.leader)
        case .electionPutOff: coverage.count(.electionPutOff)
        case .voteCast(_, _, _, _, _, let granted):
            coverage.count(granted ? .voteGranted : .voteRejected)
        case .voteIgnored: coverage.count(.voteIgnored)
        case .leaderChanged: coverage.count(.leaderChanged)
        case .quorumLost: coverage.count(.quorumLost)
        case .higherTermSeen: coverage.count(.higherTermSeen)
        case .lowerTermIgnored: coverage.count(.lowerTermIgnored)
        case .transferStarted: coverage.count(.transferStarted)
        case .transferAborted: coverage.count(.transferAborted)
        case .snapshotNeeded: coverage.count(.snapshotNeeded)
        case .snapshotIgnored: coverage.count(.snapshotIgnored)
        case .confChangeRefused: coverage.count(.confChangeRefused)
        case .removalPutOff: coverage.count(.removalPutOff)
        case .proposalsDropped: coverage.count(.proposalsDropped)
        case .rejoined: coverage.count(.rejoined)
        case .acknowledgementsForgotten: coverage.count(.acknowledgementsForgotten)
        case .conflictWithCommitted, .commitBeyondLog:
            if !hosts.contains(where: \.hasBitRot) {
                violation = Violation("logs have every committed entry", "\(event)")
            }
        case .malformed:
            violation = Violation("members send no malformed messages", "\(event)")
        default: break
        }
    }
}
