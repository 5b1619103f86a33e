import LoadGenerator
import TestSupport

/// How fast a follower fetches the writes that it missed while it was down:
/// `Scripts/bench catch-up`.
struct CatchUpTrials: Sendable {
    var size: StoreSize
    /// The numbers of missed writes.
    var gaps: [Int]

    struct Row: Codable, Sendable, Equatable {
        var server: String
        var size: StoreSize
        /// 0 in the row that shows the follower's own start.
        var gap: Int
        /// From the start of the process until it answers with the last write.
        var seconds: Double
        /// The most resident memory of the follower in that time.
        var peakBytes: Int
    }

    func run(
        _ servers: [ServerProgram], on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> [Row] {
        var rows: [Row] = []
        for server in servers {
            report("\(server.name): \(size.keys) keys for three members")
            let cluster = try testbed.cluster(server, holding: size, memberCount: 3)
            for (number, gap) in ([0] + gaps).enumerated() {
                report("\(server.name): a follower that is \(gap) writes behind")
                rows.append(try measure(cluster, gap: gap, number: number, on: testbed))
            }
        }
        return rows
    }

    private func measure(
        _ cluster: ServerCluster, gap: Int, number: Int, on testbed: Testbed
    ) throws(BenchError) -> Row {
        let leader = try cluster.leader()
        let follower = cluster.endpoints.firstIndex { $0 != leader } ?? 0
        let (before, after) = ("/v2/keys/before-\(number)", "/v2/keys/after-\(number)")
        try write(before, to: leader, of: cluster)
        try cluster.wait(for: follower, to: "follow") { Self.has(before, $0) }
        cluster.kill(follower)
        if gap > 0 { try miss(gap, at: leader, on: testbed) }
        try write(after, to: leader, of: cluster)
        let start = try cluster.timeRestart(follower, until: "catch up") { Self.has(after, $0) }
        return Row(
            server: cluster.server.name, size: size, gap: gap, seconds: start.seconds,
            peakBytes: start.peakBytes)
    }

    private func miss(_ count: Int, at leader: Endpoint, on testbed: Testbed) throws(BenchError) {
        var plan = size.puts(to: [leader])
        (plan.limit, plan.pipelineDepth) = (.requests(count), 4)
        let recorder = try testbed.load(plan).recorder
        guard recorder.successCount < count else { return }
        throw BenchError(
            .preloadFailed(
                done: recorder.successCount, of: count,
                errors: BenchReport.describe(failures: recorder.failures)),
            advice: "Use a smaller gap (--behind).")
    }

    private func write(
        _ path: String, to leader: Endpoint, of cluster: ServerCluster
    ) throws(BenchError) {
        let status = try leader.request("PUT", "\(path)?value=1").status
        guard status != 201 else { return }
        throw BenchError(
            .program(cluster.server.name, reason: "a write got the status \(status)"),
            advice: "Start again on a machine that does nothing else.")
    }

    private static func has(_ path: String, _ member: Endpoint) -> Bool {
        (try? member.request("GET", path))?.status == 200
    }

    static func table(_ rows: [Row]) -> String {
        let header = [
            "server", "keys", "value", "writes behind", "caught up after", "writes a second",
            "values a second", "peak memory",
        ]
        let cells = rows.map { row -> [String] in
            let rate = Double(row.gap) / max(row.seconds, 0.001)
            let mebibytes = rate * Double(row.size.valueSizeBytes) / 1_048_576
            let rates =
                row.gap == 0 ? ["", ""] : [decimals(rate, 0), "\(decimals(mebibytes, 1)) MiB"]
            let time = "\(decimals(row.seconds, 2)) s"
            return [
                row.server, "\(row.size.keys)", "\(row.size.valueSizeBytes) B", "\(row.gap)", time,
            ]
                + rates + ["\(row.peakBytes >> 20) MiB"]
        }
        return Markdown.table(header, cells)
    }
}
