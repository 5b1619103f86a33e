import Logging
import Raft
import RaftModel

/// Logs Raft's events in the words of etcd's raft, which tools look for.
struct RaftEventLog {
    private let member: MemberID
    private let log: Logger

    init(_ configuration: EngineConfiguration) {
        (member, log) = (configuration.member, configuration.raftLog)
    }

    func write(_ event: Raft.Event) {
        guard let (level, line) = wording(of: event) else { return }
        log.log(level: level, "\(line)")
    }

    private func wording(of event: Raft.Event) -> (Logger.Level, String)? {
        let id = member
        switch event {
        case .becameFollower(let term): return (.info, "\(id) became follower at term \(term)")
        case .becamePreCandidate(let term):
            return (.info, "\(id) became pre-candidate at term \(term)")
        case .becameCandidate(let term): return (.info, "\(id) became candidate at term \(term)")
        case .becameLeader(let term): return (.info, "\(id) became leader at term \(term)")
        case .electionStarted(let term, _):
            return (.info, "\(id) is starting a new election at term \(term)")
        case .electionPutOff(let term):
            return (.info, "\(id) cannot campaign at term \(term): conf changes are to be applied")
        case .voteReceived(let from, _, let term, let granted):
            let verb = granted ? "received vote" : "received vote rejection"
            return (.info, "\(id) \(verb) from \(from) at term \(term)")
        case .leaderChanged(let old, let new, let term):
            return (.info, leaderLine(old, new, term))
        case .quorumLost(let term):
            return (.warning, "\(id) stepped down at term \(term): no quorum answered it")
        case .voteCast(let candidate, _, let term, _, _, let granted):
            let verb = granted ? "cast vote for" : "rejected vote from"
            return (.info, "\(id) \(verb) \(candidate) at term \(term)")
        default: return wordingOfTrouble(event)
        }
    }

    private func leaderLine(_ old: MemberID, _ new: MemberID, _ term: UInt64) -> String {
        let node = "raft.node: \(member)"
        if new == .none { return "\(node) lost leader \(old) at term \(term)" }
        if old == .none { return "\(node) elected leader \(new) at term \(term)" }
        return "\(node) changed leader from \(old) to \(new) at term \(term)"
    }

    private func wordingOfTrouble(_ event: Raft.Event) -> (Logger.Level, String)? {
        switch event {
        case .conflictWithCommitted(let index, let from):
            let line =
                "leader \(from) has another entry \(index) than the committed one here: one of the "
                + "two logs lost data. Compare them with kvd-dump wal"
            return (.critical, line)
        case .commitBeyondLog(let commit, let lastIndex, let from):
            let line =
                "leader \(from) says that \(commit) is committed, but the log here ends at "
                + "\(lastIndex): this member lost data. Replace it with an empty one"
            return (.critical, line)
        case .malformed(let kind, let from):
            return (.warning, "dropped a malformed message of kind \(kind) from \(from)")
        case .proposalsDropped(let count, let from, let reason):
            return (.debug, "dropped \(count) proposals from \(from): \(reason)")
        case .confChangeRefused(let index):
            let line =
                "refused a conf change that overlaps with the one at index \(index), "
                + "or that would leave learners without a voter"
            return (.warning, line)
        case .removalPutOff(let rejoining):
            let line =
                "postponed the removal of a member: too few could vote without it, until member "
                + "\(rejoining) has restored its damaged log"
            return (.warning, line)
        case .transferStarted(let to, let term):
            return (.info, "transferring leadership to \(to) at term \(term)")
        case .transferAborted(let to, let term):
            return (.warning, "\(to) did not take over at term \(term)")
        case .snapshotNeeded(let follower, let next, let first):
            return (.info, "\(follower) needs entry \(next), but the log begins at \(first)")
        case .rejoined(let index):
            return (.notice, "this member has everything up to index \(index) again, and votes")
        case .acknowledgementsForgotten(let follower, let old, let new):
            let line =
                "\(follower) lost a part of its log: its acknowledgements from \(new) to \(old) no "
                + "longer count"
            return (.warning, line)
        case .snapshotInstalled(let index, let term, let from):
            return (.info, "received a snapshot at index \(index), term \(term), from \(from)")
        // Uses reflection, so only when debug logging is on.
        default: return log.logLevel <= .debug ? (.debug, "\(event)") : nil
        }
    }
}
