import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The alerts and the dashboard ask for figures that members have.
@Suite struct MonitoringTests {
    private static let folder = ProcessSupport.packageFolder.appending(path: "Packaging/monitoring")

    /// The names of etcd's and kvd's figures in `text`, without the suffixes of histograms.
    private static func figures(in text: String) -> Set<String> {
        let names = text.matches(of: /\b(?:etcd|grpc_server|kvd|process)_[a-z0-9_]+/).map {
            String($0.0)
        }
        return Set(names.map { $0.replacing(/_(?:bucket|sum|count)$/, with: "") })
    }

    @Test func membersHaveEveryFigure() throws {
        let rules = try String(
            contentsOf: Self.folder.appending(path: "kvd.rules.yml"), encoding: .utf8)
        let board = try Data(contentsOf: Self.folder.appending(path: "kvd.dashboard.json"))
        let queries = Self.queries(in: try JSONSerialization.jsonObject(with: board))
        #expect(queries.count > 15)
        let wanted = Self.figures(in: rules + queries.joined(separator: "\n"))
        #expect(wanted.count > 15)
        let found = try MemberFigures.ofCluster()
        #expect(wanted.subtracting(found) == [])
    }

    /// The series that the alerts and dashboards of etcd's mixin select.
    private static let mixinSeries = """
        etcd_disk_backend_commit_duration_seconds_bucket etcd_disk_wal_fsync_duration_seconds_bucket
        etcd_mvcc_db_total_size_in_bytes etcd_mvcc_db_total_size_in_use_in_bytes
        etcd_network_client_grpc_received_bytes_total etcd_network_client_grpc_sent_bytes_total
        etcd_network_peer_received_bytes_total etcd_network_peer_round_trip_time_seconds_bucket
        etcd_network_peer_sent_bytes_total etcd_network_peer_sent_failures_total
        etcd_server_has_leader etcd_server_leader_changes_seen_total
        etcd_server_proposals_applied_total etcd_server_proposals_committed_total
        etcd_server_proposals_failed_total etcd_server_proposals_pending
        etcd_server_quota_backend_bytes grpc_server_handled_total grpc_server_started_total
        process_resident_memory_bytes
        """.split(whereSeparator: \.isWhitespace)

    @Test func theSeriesOfEtcdsMixinFollowTheLossOfAPeer() throws {
        let cluster = try KvdCluster(size: 2)
        try cluster.startAll()
        try cluster.waitReady()
        func put() throws -> Int {
            try cluster.client(0).json("POST", "/v3/kv/put", #"{"key":"YQ=="}"#).status
        }
        func sum(_ name: some StringProtocol) throws -> Double? {
            let samples = try cluster.client(0).request("GET", "/metrics").text
                .split(separator: "\n").filter { $0.prefix { !"{ ".contains($0) } == name }
                .compactMap { $0.split(separator: " ").last.flatMap { Double($0) } }
            return samples.isEmpty ? nil : samples.reduce(0, +)
        }
        for name in Self.mixinSeries { #expect(try sum(name) != nil, "\(name)") }
        try waitUntil("a write of v3") { try put() == 200 }
        let failed = try #require(try sum("etcd_server_proposals_failed_total"))
        cluster.killNine(1)
        #expect(try put() != 200)
        #expect(try sum("etcd_server_proposals_failed_total") == failed + 1)
        try waitUntil("no leader") { try sum("etcd_server_has_leader") == 0 }
    }

    /// Every `expr` below a value of JSON.
    private static func queries(in value: Any) -> [String] {
        if let list = value as? [Any] { return list.flatMap(queries) }
        guard let object = value as? [String: Any] else { return [] }
        return (object["expr"] as? String).map { [$0] } ?? object.values.flatMap(queries)
    }

    /// Prometheus's own tool judges the alerts, on machines that have it.
    @Test(
        .enabled(if: ExternalPrograms.promtool != nil),
        arguments: [["check", "rules", "kvd.rules.yml"], ["test", "rules", "kvd.rules.test.yml"]])
    func promtoolAcceptsTheAlerts(_ arguments: [String]) throws {
        let promtool = try #require(ExternalPrograms.promtool)
        let text = try Invocation([promtool.path] + arguments, in: Self.folder.path).output()
        #expect(text.contains("SUCCESS"), "\(text)")
    }
}
