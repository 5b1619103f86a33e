internal import ClientPort
internal import Cluster
internal import MemberEngine
internal import Raft
internal import RaftModel
internal import StateMachine
internal import V3Model
internal import V3Store

/// Finds the problems that the engine and the client port show.
struct ProblemFinder {
    let engine: Engine
    let connections: ConnectionCounts

    func problems() -> [Problem] {
        stateProblems() + MemoryReport(engine: engine).problems() + clockProblems()
            + alarmProblems() + clusterProblems() + portProblems()
    }

    private var historyProblem: Problem? {
        guard let refusal = engine.historyRefusal else { return nil }
        guard refusal != .fenced else {
            let text = "this member is fenced, because another cluster has replaced its own"
            return Problem("former-cluster", text, help: FormerMember.help)
        }
        let text = "this member's history differs from the majority's, so it serves no keys"
        let help = "stop it, and move its data dir aside, unless it has the data that you want"
        return Problem("history", text, help: help)
    }

    private func stateProblems() -> [Problem] {
        // The advice for a lost quorum would make a second cluster from the abandoned data.
        if let historyProblem { return [historyProblem] }
        var found: [Problem] = []
        if engine.isContested {
            let text = "this member refuses writes: another cluster with a quorum lists its URL"
            found.append(Problem("former-cluster", text, help: FormerMember.contestHelp))
        }
        if engine.isDiskFull {
            found.append(
                Problem(
                    "disk-full", "the disk is full: this member refuses writes",
                    help: "free some space; the member resumes automatically"))
        }
        if engine.isDiskStalled {
            found.append(
                Problem(
                    "disk-stalled",
                    "a sync of the log is stalled: this member serves no reads and accepts no "
                        + "entries",
                    help: "use another member; check the disk and what else uses it. The member "
                        + "resumes automatically"))
        } else if engine.isDamaged {
            found.append(
                Problem(
                    "state-void", "the store differs from the other members' and is being fetched",
                    help: "use another member meanwhile; if this persists, check the logs"))
        } else if !engine.isReadable {
            found.append(
                Problem(
                    "catching-up",
                    "reads wait until this member has caught up with the others",
                    help: "wait; if this persists, check that a majority of members is running"))
        }
        if engine.isRejoining {
            found.append(
                Problem(
                    "rejoining", "this member does not vote until it has the entries that it lost",
                    help: "wait; if this persists, check that a majority of the others is running"))
        }
        if engine.leadership.leader == .none {
            found.append(
                Problem(
                    "no-leader", "this member has no leader: writes and quorum reads wait",
                    help: """
                        check that a majority of the \(engine.membership.ids.count) members is \
                        running and that they can reach each other's peer URLs. If a majority is \
                        permanently lost, stop one survivor and run kvctl recover on its data dir
                        """))
        }
        return found
    }

    private func alarmProblems() -> [Problem] {
        let alarms = engine.state.v3.view.keys.alarms.map(\.alarm)
        let noSpace = Problem(
            "alarm-nospace", "the NOSPACE alarm is raised: the v3 API refuses puts",
            help: "delete keys and compact, or raise --quota-backend-bytes; the alarm then clears")
        let corrupt = Problem(
            "alarm-corrupt", "the CORRUPT alarm is raised: the v3 API serves no keys",
            help: """
                kvd never raises it automatically. Once the data is correct, run etcdctl alarm \
                disarm
                """)
        return (alarms.contains(.noSpace) ? [noSpace] : [])
            + (alarms.contains(.corrupt) ? [corrupt] : [])
    }

    private static let second: Int64 = 1_000_000_000
    /// How long a jump of the wall clock is reported.
    private static let jumpAgeMax = 300 * second

    private func clockProblems() -> [Problem] {
        func amount(_ nanoseconds: Int64) -> String {
            "\(Int((Double(nanoseconds.magnitude) / 1e9).rounded())) s"
        }
        let help = "run NTP on this machine. Keys keep their TTLs meanwhile"
        if let lead = engine.wallClockLead, lead.magnitude > 2 * Self.second {
            let side = lead > 0 ? "ahead of" : "behind"
            let text = "this member's wall clock is \(amount(lead)) \(side) the cluster's time"
            return [Problem("clock", text, help: help)]
        }
        guard let jump = engine.wallClockJump, jump.age < Self.jumpAgeMax else { return [] }
        let text =
            "this member's wall clock jumped \(amount(jump.size)) "
            + "\(jump.size > 0 ? "forward" : "back"), \(amount(jump.age)) ago"
        return [Problem("clock", text, help: help)]
    }

    /// A smaller lag is not reported.
    private static let lagMin: UInt64 = 1000

    private func clusterProblems() -> [Problem] {
        var found: [Problem] = []
        let last = engine.lastLogIndex
        for follower in engine.raftStatus.progress
        where last > follower.match && last - follower.match > Self.lagMin {
            found.append(
                Problem(
                    "lag \(follower.id)",
                    "member \(name(of: follower.id)) is \(last - follower.match) entries behind",
                    help: "see that member's /v2/status and log: is it down, is its disk or the "
                        + "network slow?"))
        }
        for member in engine.membership.learners where member.isEtcdLearner && member.isStarted {
            found.append(
                Problem(
                    "learner \(member.id)",
                    "member \(member.name) is a learner that waits for its promotion: it does not "
                        + "vote",
                    help: "to make it a voter, run etcdctl member promote \(member.id)"))
        }
        for member in engine.membership.listed where !member.isStarted {
            let removal = ", or remove it with DELETE /v2/members/\(member.id)"
            let counts = engine.membership[member.id] != nil
            found.append(
                Problem(
                    "not-started \(member.id)",
                    "member \(member.id) (\(member.peerURLs.joined(separator: ","))) was added and "
                        + "has not started: it "
                        + (counts ? "counts towards the quorum" : "does not vote yet"),
                    help: "start it" + (engine.leadership.leader == .none ? "" : removal)))
        }
        return found
    }

    private func portProblems() -> [Problem] {
        let (count, limit) = (connections.open, connections.limit)
        guard count >= limit - limit / 10, count > 0 else { return [] }
        return [
            Problem(
                "connections", "\(count) of \(limit) client connections are in use",
                help: "raise --max-connections (and the open file limit), or close idle connections"
            )
        ]
    }

    private func name(of id: MemberID) -> String {
        let name = engine.membership.enrolled(id)?.name ?? ""
        return name.isEmpty ? "\(id)" : name
    }
}
