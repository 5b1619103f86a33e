import Logging
import Raft
package import RaftModel
import StateMachine

/// Follows changes of leader, for waiting requests, statistics and logs.
extension Engine {
    package var leader: MemberID { raft.leader }
    package var isLeader: Bool { raft.isLeader }
    package var term: UInt64 { raft.term }
    package var clusterID: ClusterID { configuration.cluster }
    package var memberID: MemberID { configuration.member }
    package var commitIndex: UInt64 { raft.commitIndex }

    /// Raft's state, for `/debug/vars`.
    package var raftStatus: RaftStatus {
        RaftStatus(
            id: configuration.member, term: raft.term, vote: raft.vote, commit: raft.commitIndex,
            leader: raft.leader, role: raft.role,
            progress: raft.isLeader ? raft.memberStatuses : [])
    }

    /// Whether there is a leader, as far as this member knows, and this member still applies
    /// entries.
    package var isHealthy: Bool { raft.leader != .none && stopReason == nil && !isDiskStalled }

    /// Whether this leader is handing over.
    package var isHandingOver: Bool { raft.isTransferring }

    /// Whether no write or linearizable read waits for an answer.
    package var isIdle: Bool { pending.count == 0 && reads.count == 0 }

    /// Turns on the features that etcd 2.3 does not understand, if every member is a kvd.
    package func setAllMembersAreKvd(_ areKvd: Bool) {
        let features: Raft.Features = areKvd ? .kvd : .etcd23
        guard raft.features != features else { return }
        raft.setFeatures(features)
        raftLog.info(
            areKvd
                ? "all members are kvds: pre-votes, quorum checks and read rounds are on"
                : "not all members are known to be kvds: saying only what etcd 2.3 knows")
    }

    /// Whether features that only kvds understand are in use.
    package var allMembersAreKvd: Bool { raft.features == .kvd }

    /// Records whether a member is a kvd.
    package func setIsKvd(_ member: MemberID, _ isKvd: Bool) { raft.setIsKvd(member, isKvd) }

    /// Called while messages to this member get lost.
    package func reportUnreachable(_ member: MemberID) {
        raft.unreachable(member)
        if member == raft.leader { silentLeader = member }
    }

    /// Called when a member is removed. Messages to a removed leader get lost, so commands wait for
    /// the next leader.
    func removed(_ member: MemberID) {
        if member == configuration.member { return stopServing(.removedFromCluster) }
        if member == raft.leader { silentLeader = member }
    }

    /// Reports the result of sending a snapshot to a member.
    package func reportSnapshot(_ member: MemberID, succeeded: Bool) {
        raft.snapshotReported(for: member, succeeded: succeeded)
    }

    /// Whether other members may have elected another leader while this one was paused.
    ///
    /// Entries that it appended would be lost then, and their clients would time out. So it
    /// proposes nothing until a quorum has answered. Without a quorum it steps down in time.
    var mayBeDeposed: Bool {
        leadershipCheckedAt.map { now - $0 < electionTimeout } ?? false
    }

    /// Starts a round of heartbeats, which also tells this leader about a new term.
    func checkLeadership(now: Int64) {
        guard raft.isLeader, raft.readIndex(context: Self.question(at: now)) == .asked else {
            return
        }
        leadershipCheckedAt = now
    }

    func leadershipConfirmed(_ context: UInt64) {
        guard let askedAt = leadershipCheckedAt, context == Self.question(at: askedAt) else {
            return
        }
        leadershipCheckedAt = nil
    }

    func leadershipChanged(_ state: Raft.SoftState) {
        leadershipCheckedAt = nil
        let role: Leadership.Role =
            switch state.role {
            case .leader: .leader
            case .follower: .follower
            case .candidate, .preCandidate: .candidate
            }
        if leadership.leader != .none, state.leader != leadership.leader {
            // Proposals to the old leader may be lost.
            leaderLostAt = now
            isPublishing = false
            isVersionProposed = false
        }
        if state.leader != .none, state.leader != leadership.leader { counters.leaderChanges += 1 }
        if role != leadership.role || state.leader != leadership.leader {
            (leadership.role, leadership.leader) = (role, state.leader)
            (leadership.since, leadership.sinceWall) = (now, wallNow)
        }
        catchingUp.leaderChanged(hasLeader: state.leader != .none, now: now)
        if state.leader != .none { askNewLeader() }
    }

    /// Logs an event in the words of etcd's raft, which tools look for.
    func note(_ event: Raft.Event) {
        if case .rejoined = event { effects.hasRejoined = true }
        onRaftEvent?(event)
        guard let (level, line) = wording(of: event) else { return }
        raftLog.log(level: level, "\(line)")
    }

    private func wording(of event: Raft.Event) -> (Logger.Level, String)? {
        let id = configuration.member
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
        let node = "raft.node: \(configuration.member)"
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
            return (.warning, "refused a conf change: the one at index \(index) is not applied yet")
        case .removalPutOff(let rejoining):
            let line =
                "put off the removal of a member: too few could vote without it, until member "
                + "\(rejoining) has restored its damaged log"
            return (.warning, line)
        case .transferStarted(let to, let term):
            return (.info, "handing leadership to \(to) at term \(term)")
        case .transferAborted(let to, let term):
            return (.warning, "\(to) did not take over at term \(term)")
        case .snapshotNeeded(let member, let next, let first):
            return (.info, "\(member) needs entry \(next), but the log begins at \(first)")
        case .rejoined(let index):
            return (.notice, "this member has everything up to index \(index) again, and votes")
        case .acknowledgementsForgotten(let member, let old, let new):
            let line =
                "\(member) lost a part of its log: its acknowledgements from \(new) to \(old) no "
                + "longer count"
            return (.warning, line)
        case .snapshotInstalled(let index, let term, let from):
            return (.info, "took a snapshot at index \(index), term \(term), from \(from)")
        // Uses reflection, so only when debug logging is on.
        default: return raftLog.logLevel <= .debug ? (.debug, "\(event)") : nil
        }
    }
}
