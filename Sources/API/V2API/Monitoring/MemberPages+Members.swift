internal import Cluster
internal import MemberEngine
internal import Platform
internal import RaftModel

/// `GET /v2/status/members`: all members, each with what it last said of itself.
///
///     {"member":"8211f1d0f64f3269","members":[
///      {"member":"8211f1d0f64f3269","name":"m1","clientURLs":["http://10.0.0.1:2379"],
///       "role":"leader","seconds":0,"status":{…}}]}
///
/// The outer `member` is the one that answers. Members tell each other every four seconds. An etcd
/// says nothing, and has neither `seconds` nor `status`.
extension MemberPages {
    func memberStatuses() -> Answer {
        let own = engine.configuration.member
        _ = status()
        let ownReport = Array(body.bytes)
        body.removeAll()
        body.append("{\"member\":\"")
        body.append(hex: own.rawValue)
        body.append("\",\"members\":[")
        for (place, member) in engine.membership.listed.enumerated() {
            body.append(place == 0 ? "{\"member\":\"" : ",{\"member\":\"")
            body.append(hex: member.id.rawValue)
            body.append("\",\"name\":")
            body.append(jsonString: member.name)
            body.append(",\"clientURLs\":[")
            for (place, url) in member.clientURLs.enumerated() {
                if place > 0 { body.append(",") }
                body.append(jsonString: url)
            }
            body.append("],\"role\":\"")
            body.append(role(of: member))
            body.append("\"")
            let report =
                member.id == own
                ? PeerReport(json: ownReport, age: .zero) : reporter?.report(of: member.id)
            if let report {
                body.append(",\"seconds\":")
                body.append(decimal: report.age.components.seconds)
                body.append(",\"status\":")
                body.append(report.json)
            }
            body.append("}")
        }
        body.append("]}\n")
        return .json(.ok)
    }

    private func role(of member: Member) -> StaticString {
        if !member.isStarted { return "not started" }
        if member.id == engine.leadership.leader { return "leader" }
        return engine.membership.learner(member.id) == nil ? "follower" : "learner"
    }

    /// This member's status, for the others.
    func report() -> [UInt8] {
        body.removeAll()
        _ = status()
        return Array(body.bytes)
    }
}
