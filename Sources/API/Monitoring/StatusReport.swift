import Cluster
import MemberEngine
import Metrics
import Platform
import Raft
import RaftModel
import StateMachine
import TextFormats
import V3Store

/// `GET /v2/status`: the state of this member and its problems, for people and for monitoring
/// scripts. An etcd does not have it.
///
///     {"member":"8211f1d0f64f3269","name":"m1","leader":"8211f1d0f64f3269","term":3,
///      "raftIndex":4812,"storeIndex":4790,"version":"0.5.0","syncMilliseconds":1.4,
///      "behind":{"91bc3c398fb3c146":4210},"memory":{"usedBytes":9437184},
///      "v3":{"revision":7,"keys":4,"sizeBytes":912,"quotaBytes":2147483648,"auth":false},
///      "problems":[
///       {"name":"lag 91bc3c398fb3c146","since":"2026-11-28T10:14:27Z","seconds":31,
///        "problem":"member m3 is 4210 entries behind","help":"…"}]}
///
/// Only the leader knows how many entries the others are behind. `problems` is empty if there are
/// none, and then there is `wellSince`.
struct StatusReport {
    let engine: Engine
    let problems: ProblemBoard
    let reporter: (any MemberReporter)?
    let version: String

    func ownStatus() -> [UInt8] {
        var body = JSONText()
        let (leadership, id) = (engine.leadership, engine.configuration.member)
        body.raw("{\"member\":\"")
        body.id(id)
        body.raw("\",\"name\":")
        body.string(engine.configuration.attributes.name)
        body.raw(",\"leader\":\"")
        body.id(leadership.leader)
        body.raw("\",\"term\":")
        body.number(engine.term)
        body.raw(",\"raftIndex\":")
        body.number(engine.appliedIndex)
        body.raw(",\"storeIndex\":")
        body.number(engine.state.storeIndex)
        body.raw(",\"logTerm\":\(engine.lastLogTerm),\"logIndex\":\(engine.lastLogIndex)")
        appendHistory(to: &body)
        appendFigures(to: &body)
        appendMemory(to: &body)
        body.raw(",\"cpuSeconds\":\((ProcessFigures.readCPUSeconds() * 100).rounded() / 100)")
        appendV3(to: &body)
        if engine.state.logMode.admitsEtcds { appendSharedLog(to: &body) }
        body.raw(",\"problems\":[")
        let now = MachineClock.monotonicNanoseconds
        for (position, entry) in problems.entries.enumerated() {
            body.raw(position == 0 ? "{\"name\":" : ",{\"name\":")
            body.string(entry.problem.name)
            body.raw(",\"since\":\"")
            body.time(entry.since)
            body.raw("\",\"seconds\":")
            body.number((now - entry.begun) / 1_000_000_000)
            body.raw(",\"problem\":")
            body.string(entry.problem.text)
            body.raw(",\"help\":")
            body.string(entry.problem.help)
            body.raw("}")
        }
        body.raw("]}\n")
        return body.bytes
    }

    private func appendHistory(to body: inout JSONText) {
        let history = engine.state.history
        body.raw(",\"history\":{")
        if let name = history.name { body.raw("\"name\":\"\(name)\",") }
        body.raw("\"origin\":\"\(history.origin)\",")
        if let parent = history.fork.parent { body.raw("\"parent\":\"\(parent)\",") }
        body.raw("\"forkIndex\":\(history.fork.index),\"forkRevision\":\(history.fork.revision)}")
    }

    private func appendFigures(to body: inout JSONText) {
        body.raw(",\"version\":")
        body.string(version)
        if let milliseconds = reporter?.syncMilliseconds {
            body.raw(",\"syncMilliseconds\":")
            body.raw("\((milliseconds * 10).rounded() / 10)")
        }
        let last = engine.lastLogIndex
        for (position, follower) in engine.raftStatus.progress.enumerated() {
            body.raw(position == 0 ? ",\"behind\":{\"" : ",\"")
            body.id(follower.id)
            body.raw("\":")
            body.number(last - min(last, follower.match))
        }
        if !engine.raftStatus.progress.isEmpty { body.raw("}") }
        if let since = problems.wellSince {
            body.raw(",\"wellSince\":\"")
            body.time(since)
            body.raw("\"")
        }
    }

    /// Only a member with a limit measures its heap. The others report their resident pages.
    private func appendMemory(to body: inout JSONText) {
        let use = engine.memory.use
        guard let used = use?.usedBytes ?? ProcessMemory().residentBytes() else { return }
        body.raw(",\"memory\":{\"usedBytes\":\(used)")
        if let use { body.raw(",\"limitBytes\":\(use.limitBytes)") }
        body.raw("}")
    }

    private func appendV3(to body: inout JSONText) {
        let view = engine.state.v3.view
        body.raw(",\"v3\":{\"revision\":\(view.keys.revision),\"keys\":\(view.keys.keyCount)")
        body.raw(",\"sizeBytes\":\(view.keys.quotaBytes)")
        if let quota = engine.configuration.v3.quotaBytes { body.raw(",\"quotaBytes\":\(quota)") }
        body.raw(",\"auth\":\(view.users.isEnabled)")
        if let refusal = engine.refusalOfFirstV3Write {
            body.raw(",\"refusal\":")
            body.string(refusal.description)
        }
        body.raw("}")
    }

    private func appendSharedLog(to body: inout JSONText) {
        let check = reporter?.keyCheck ?? KeyCheck()
        var object = JSONObject()
        if let release = engine.state.logMode.release { object.string("etcd", "\(release)") }
        object.string("check", check.verdict.rawValue)
        object.number("revision", check.revision)
        object.strings("differing", check.differing.map { "\($0)" })
        if let text = check.difference { object.string("lastDifference", text) }
        if let text = check.accessFailure { object.string("accessFailure", text) }
        body.raw(",\"sharedLog\":")
        body.raw(object.bytes)
    }

    /// `GET /v2/status/members`: all members, each with its last status.
    ///
    ///     {"member":"8211f1d0f64f3269","members":[
    ///      {"member":"8211f1d0f64f3269","name":"m1","clientURLs":["http://10.0.0.1:2379"],
    ///       "role":"leader","seconds":0,"status":{…}}]}
    ///
    /// The outer `member` is the one that answers. Members exchange their statuses every four
    /// seconds. An etcd sends none, so it has neither `seconds` nor `status`.
    func allMembers() -> [UInt8] {
        let own = engine.configuration.member
        let ownReport = ownStatus()
        var body = JSONText()
        body.raw("{\"member\":\"")
        body.id(own)
        body.raw("\",\"members\":[")
        for (position, member) in engine.membership.listed.enumerated() {
            body.raw(position == 0 ? "{\"member\":\"" : ",{\"member\":\"")
            body.id(member.id)
            body.raw("\",\"name\":")
            body.string(member.name)
            body.raw(",\"clientURLs\":")
            body.strings(member.clientURLs)
            body.raw(",\"role\":\"")
            body.raw(role(of: member))
            body.raw("\"")
            let report =
                member.id == own
                ? PeerReport(json: ownReport, age: .zero) : reporter?.report(of: member.id)
            if let report {
                body.raw(",\"seconds\":")
                body.number(report.age.components.seconds)
                body.raw(",\"status\":")
                body.raw(report.json)
            }
            body.raw("}")
        }
        body.raw("]}\n")
        return body.bytes
    }

    private func role(of member: Member) -> String {
        if !member.isStarted { return "not started" }
        if member.id == engine.leadership.leader { return "leader" }
        return engine.membership.learner(member.id) == nil ? "follower" : "learner"
    }
}
