import Metrics
import RaftModel
import PeerTransport

/// Metrics of the other members: those of etcd 2.3 and etcd 3 with their names, then kvd's own.
extension LiveMetrics {
    func writePeers(_ page: inout MetricsPage) {
        let others = others
        guard !others.isEmpty else { return }
        writeSentMessages(&page, to: others.map(\.id))
        writeEtcd3(&page, others)
        func each(
            _ name: StaticString, _ kind: MetricsPage.Kind, _ help: StaticString,
            _ value: (PeerStatistics) -> Double
        ) {
            page.family(name, kind, help)
            for (id, statistics) in others {
                page.sample([("peer", "\(id)")], value(statistics))
            }
        }
        each("kvd_peer_active", .gauge, "1 while there is a stream to the peer.") {
            $0.isActive ? 1 : 0
        }
        each("kvd_peer_sent_messages_total", .counter, "Messages sent.") {
            Double($0.sentMessageCount)
        }
        each("kvd_peer_sent_bytes_total", .counter, "Bytes sent.") { Double($0.sentBytes) }
        each("kvd_peer_received_messages_total", .counter, "Messages received.") {
            Double($0.receivedMessageCount)
        }
        each("kvd_peer_received_bytes_total", .counter, "Bytes received.") {
            Double($0.receivedBytes)
        }
        each(
            "kvd_peer_round_trip_seconds", .gauge,
            "Smoothed round-trip time of probes; 0: none yet."
        ) {
            ($0.health.smoothedRoundTrip ?? .zero) / .seconds(1)
        }
        each("kvd_peer_probes_lost_total", .counter, "Probes without an answer.") {
            Double($0.health.lossCount)
        }
        each("kvd_peer_clock_difference_seconds", .gauge, "The peer's clock minus this one's.") {
            ($0.health.clockDifference ?? .zero) / .seconds(1)
        }
    }

    private func writeSentMessages(_ page: inout MetricsPage, to others: [MemberID]) {
        let series = others.flatMap { id in
            (sentMessages(to: id)?.series ?? []).map { series in
                let labels: [MetricsPage.Label] = [
                    ("sendingType", series.way.rawValue), ("remoteID", "\(id)"),
                    ("msgType", series.kind.etcdName),
                ]
                return (labels: labels, series: series)
            }
        }
        page.family(
            "etcd_rafthttp_message_sent_latency_seconds", .histogram,
            "Time from sending a message until the kernel accepts it, in seconds.")
        for (labels, series) in series where series.latencies.count > 0 {
            page.sample(labels, of: series.latencies)
        }
        page.family(
            "etcd_rafthttp_message_sent_failed_total", .counter,
            "Messages that could not be sent to a peer.")
        for (labels, series) in series where series.failureCount > 0 {
            page.sample(labels, series.failureCount)
        }
    }

    private func writeEtcd3(
        _ page: inout MetricsPage, _ others: [(id: MemberID, statistics: PeerStatistics)]
    ) {
        page.family(
            "etcd_network_active_peers", .gauge, "1 while there is a stream to the peer.")
        for (id, statistics) in others {
            page.sample(
                [("Local", "\(localID)"), ("Remote", "\(id)")],
                UInt64(statistics.isActive ? 1 : 0))
        }
        page.family(
            "etcd_network_peer_round_trip_time_seconds", .histogram,
            "Round trips of probes, in seconds.")
        for (id, statistics) in others {
            page.sample([("To", "\(id)")], of: statistics.health.roundTrips)
        }
        page.family("etcd_network_peer_sent_bytes_total", .counter, "Bytes sent to a peer.")
        for (id, statistics) in others { page.sample([("To", "\(id)")], statistics.sentBytes) }
        page.family(
            "etcd_network_peer_received_bytes_total", .counter, "Bytes received from a peer.")
        for (id, statistics) in others {
            page.sample([("From", "\(id)")], statistics.receivedBytes)
        }
        page.family(
            "etcd_network_peer_sent_failures_total", .counter,
            "Messages that could not be sent to a peer.")
        for (id, statistics) in others {
            page.sample(
                [("To", "\(id)")], statistics.failedPostCount + statistics.droppedMessageCount)
        }
    }
}

extension Message.Kind {
    /// The name in etcd's metrics.
    fileprivate var etcdName: String {
        switch self {
        case .hup: "MsgHup"
        case .beat: "MsgBeat"
        case .propose: "MsgProp"
        case .append: "MsgApp"
        case .appendResponse: "MsgAppResp"
        case .vote: "MsgVote"
        case .voteResponse: "MsgVoteResp"
        case .snapshot: "MsgSnap"
        case .heartbeat: "MsgHeartbeat"
        case .heartbeatResponse: "MsgHeartbeatResp"
        case .unreachable: "MsgUnreachable"
        case .snapshotStatus: "MsgSnapStatus"
        case .checkQuorum: "MsgCheckQuorum"
        case .transferLeader: "MsgTransferLeader"
        case .timeoutNow: "MsgTimeoutNow"
        case .readIndex: "MsgReadIndex"
        case .readIndexResponse: "MsgReadIndexResp"
        case .preVote: "MsgPreVote"
        case .preVoteResponse: "MsgPreVoteResp"
        }
    }
}
