internal import Cluster
internal import MemberEngine
internal import Platform
internal import RaftModel
internal import StateMachine
internal import TextFormats
internal import V2Store

/// Statistics of this member. Source: `reference/client-api.md` §9 and §10.
struct StatsReport {
    let engine: Engine

    func member(startedAt: Int64) -> Document {
        var body = JSONText()
        let leadership = engine.leadership
        let (counters, now) = (engine.counters, MachineClock.monotonicNanoseconds)
        body.raw("{\"name\":")
        body.string(engine.configuration.attributes.name)
        body.raw(",\"id\":\"")
        body.id(engine.configuration.member)
        body.raw("\",\"state\":\"")
        body.raw(leadership.role == .leader ? "StateLeader" : "StateFollower")
        body.raw("\",\"startTime\":\"")
        body.time(startedAt)
        body.raw("\",\"leaderInfo\":{\"leader\":\"")
        body.id(leadership.leader)
        body.raw("\",\"uptime\":\"")
        body.raw(GoDuration.text(nanoseconds: WallClock.unixNanoseconds - leadership.sinceWall))
        body.raw("\",\"startTime\":\"")
        body.time(leadership.sinceWall)
        body.raw("\"},\"recvAppendRequestCnt\":")
        body.number(counters.appendsReceived)
        append(counters.receiving.perSecond(now: now), "recv", to: &body)
        body.raw(",\"sendAppendRequestCnt\":")
        body.number(counters.appendsSent)
        append(counters.sending.perSecond(now: now), "send", to: &body)
        body.raw("}")
        return Document(.ok, .json, body.bytes)
    }

    /// Without a rate both fields are left out, as in etcd.
    private func append(
        _ rate: (appends: Double, bytes: Double)?, _ way: String, to body: inout JSONText
    ) {
        guard let rate else { return }
        body.raw(",\"")
        body.raw(way)
        body.raw("PkgRate\":")
        body.raw("\(rate.appends)")
        body.raw(",\"")
        body.raw(way)
        body.raw("BandwidthRate\":")
        body.raw("\(rate.bytes)")
    }

    /// The store's counters. Unlike etcd, kvd never counts a failure as a success.
    func store() -> Document {
        var body = JSONText()
        let statistics = engine.state.v2Store.statistics
        body.raw("{")
        for (name, count) in zip(StoreStatistics.counterNames, statistics.counters) {
            body.string(name)
            body.raw(":")
            body.number(count)
            body.raw(",")
        }
        body.raw("\"watchers\":")
        body.number(statistics.watchers)
        body.raw("}")
        return Document(.ok, .json, body.bytes)
    }

    /// The followers' round trips, which only a leader knows.
    func leader(_ latencies: [PeerLatency]) -> Document {
        var body = JSONText()
        guard engine.leadership.role == .leader else {
            return Document(.forbidden, .json, message: "not current leader")
        }
        body.raw("{\"leader\":\"")
        body.id(engine.configuration.member)
        body.raw("\",\"followers\":{")
        for (position, peer) in latencies.enumerated() {
            body.raw(position == 0 ? "\"" : ",\"")
            body.id(peer.member)
            body.raw("\":")
            body.raw(peer.json)
        }
        body.raw("}}")
        return Document(.ok, .json, body.bytes)
    }
}
