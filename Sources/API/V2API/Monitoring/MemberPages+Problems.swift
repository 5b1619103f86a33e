internal import StateMachine
internal import Cluster
internal import HTTPServer
internal import MemberEngine
internal import V2Store
internal import Platform
internal import Raft
internal import RaftModel

/// `GET /v2/status`: the state of this member and its problems, for people and for monitoring
/// scripts. An etcd does not have it.
///
///     {"member":"8211f1d0f64f3269","name":"m1","leader":"8211f1d0f64f3269","term":3,
///      "raftIndex":4812,"storeIndex":4790,"version":"0.1.0","syncMilliseconds":1.4,
///      "behind":{"91bc3c398fb3c146":4210},"problems":[
///       {"name":"lag 91bc3c398fb3c146","since":"2026-11-28T10:14:27Z","seconds":31,
///        "problem":"member m3 is 4210 entries behind","help":"…"}]}
///
/// Only the leader knows how many entries the others are behind. `problems` is empty if there are
/// none, and then there is `wellSince`.
extension MemberPages {
    func status() -> Answer {
        lookForProblems()
        let (leadership, id) = (engine.leadership, engine.configuration.member)
        body.append("{\"member\":\"")
        body.append(hex: id.rawValue)
        body.append("\",\"name\":")
        body.append(jsonString: engine.configuration.attributes.name)
        body.append(",\"leader\":\"")
        body.append(hex: leadership.leader.rawValue)
        body.append("\",\"term\":")
        body.append(decimal: engine.term)
        body.append(",\"raftIndex\":")
        body.append(decimal: engine.appliedIndex)
        body.append(",\"storeIndex\":")
        body.append(decimal: engine.state.v2Store.currentIndex)
        appendFigures()
        body.append(",\"problems\":[")
        let now = MachineClock.monotonicNanoseconds
        for (place, standing) in problems.standing.enumerated() {
            body.append(place == 0 ? "{\"name\":" : ",{\"name\":")
            body.append(jsonString: standing.problem.name)
            body.append(",\"since\":\"")
            body.append(rfc3339: standing.since)
            body.append("\",\"seconds\":")
            body.append(decimal: (now - standing.begun) / 1_000_000_000)
            body.append(",\"problem\":")
            body.append(jsonString: standing.problem.text)
            body.append(",\"help\":")
            body.append(jsonString: standing.problem.help)
            body.append("}")
        }
        body.append("]}\n")
        return .json(.ok)
    }

    private func appendFigures() {
        body.append(",\"version\":")
        body.append(jsonString: configuration.version)
        if let milliseconds = reporter?.syncMilliseconds {
            body.append(",\"syncMilliseconds\":")
            body.append(text: "\((milliseconds * 10).rounded() / 10)")
        }
        let last = engine.lastLogIndex
        for (place, follower) in engine.raftStatus.progress.enumerated() {
            body.append(place == 0 ? ",\"behind\":{\"" : ",\"")
            body.append(hex: follower.id.rawValue)
            body.append("\":")
            body.append(decimal: last - min(last, follower.match))
        }
        if !engine.raftStatus.progress.isEmpty { body.append("}") }
        if let since = problems.wellSince {
            body.append(",\"wellSince\":\"")
            body.append(rfc3339: since)
            body.append("\"")
        }
    }

    /// Called about once a second, because each problem is reported with its age.
    func lookForProblems() {
        let found =
            stateProblems() + clockProblems() + clusterProblems() + portProblems()
            + (reporter?.problems() ?? [])
        problems.look(
            found, now: MachineClock.monotonicNanoseconds, wall: WallClock.unixNanoseconds)
    }

    private func stateProblems() -> [Problem] {
        var found: [Problem] = []
        if engine.isDiskFull {
            found.append(
                Problem(
                    "disk-full", "the disk is full: this member takes no writes",
                    help: "free some space; it goes on by itself"))
        }
        if engine.isDiskStalled {
            found.append(
                Problem(
                    "disk-stalled",
                    "a sync of the log does not end: this member answers no reads and takes no "
                        + "entries",
                    help: "ask another member; check the disk and what else uses it. The member "
                        + "goes on by itself"))
        } else if engine.needsStateTransfer {
            found.append(
                Problem(
                    "state-void", "the store differs from the other members' and is being fetched",
                    help: "ask another member meanwhile; if it lasts, see the leader's log"))
        } else if !engine.isReadable {
            found.append(
                Problem(
                    "catching-up",
                    "reads wait until this member has caught up with the others",
                    help: "wait; if it lasts, see whether a majority of members runs"))
        }
        if engine.leadership.leader == .none {
            found.append(
                Problem(
                    "no-leader", "this member knows no leader: writes and quorum reads wait",
                    help: "see that a majority of the \(engine.membership.ids.count) members "
                        + "runs and that they reach each other's peer URLs"))
        }
        return found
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
                    "member \(member.name) is a learner that etcd did not promote: it serves, and "
                        + "does not vote",
                    help: "to make it a voter, remove it, add it again, and start it with an "
                        + "empty data dir"))
        }
        for member in engine.membership.listed where !member.isStarted {
            let counts = engine.membership[member.id] != nil
            found.append(
                Problem(
                    "not-started \(member.id)",
                    "member \(member.id) (\(member.peerURLs.joined(separator: ","))) was added and "
                        + "has not started: it "
                        + (counts ? "counts for the quorum" : "does not vote yet"),
                    help: "start it, or remove it with DELETE /v2/members/\(member.id)"))
        }
        return found
    }

    private func portProblems() -> [Problem] {
        let (count, limit) = (shared.connectionsCount, configuration.connections.connectionsMax)
        guard count >= limit - limit / 10, count > 0 else { return [] }
        return [
            Problem(
                "connections", "\(count) of \(limit) client connections are taken",
                help: "raise --max-connections (and the limit of open files), or close idle ones")
        ]
    }

    private func name(of id: MemberID) -> String {
        let name = engine.membership.enrolled(id)?.name ?? ""
        return name.isEmpty ? "\(id)" : name
    }
}
