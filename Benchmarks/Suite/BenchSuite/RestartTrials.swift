import LoadGenerator

/// The time and the memory that a member needs to come back after `kill -9`, against the size of
/// its store: `Scripts/bench restart`.
struct RestartTrials: Sendable {
    var sizes: [StoreSize]

    struct Row: Codable, Sendable, Equatable {
        var server: String
        var size: StoreSize
        /// Resident memory and the size of the data dir, directly before the kill.
        var residentBytes: Int
        var diskBytes: Int
        /// From the start of the process to its first acknowledged write.
        var seconds: Double
        /// The most resident memory until that write.
        var peakBytes: Int
    }

    func run(
        _ servers: [ServerProgram], on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> [Row] {
        var rows: [Row] = []
        for size in sizes {
            for server in servers {
                report(
                    "\(server.name): restart with \(size.keys) keys of \(size.valueSizeBytes) bytes"
                )
                rows.append(try measure(server, size, on: testbed))
            }
        }
        return rows
    }

    /// The kill follows the last write at once, so snapshots that lag cost their full price.
    private func measure(
        _ server: ServerProgram, _ size: StoreSize, on testbed: Testbed
    ) throws(BenchError) -> Row {
        let cluster = try testbed.cluster(server, holding: size)
        let resident = cluster.usage.residentBytes
        cluster.kill(0)
        let disk = ProcessUsage.diskBytes(cluster.members[0].dataDir)
        let start = try cluster.timeRestart(0, until: "take a write", ServerCluster.isReady)
        return Row(
            server: server.name, size: size, residentBytes: resident, diskBytes: disk,
            seconds: start.seconds, peakBytes: start.peakBytes)
    }

    static func table(_ rows: [Row]) -> String {
        let header = [
            "keys", "value", "server", "disk", "first write after", "memory while running",
            "peak of the restart", "ratio",
        ]
        let cells = rows.map { row -> [String] in
            let ratio = Double(row.peakBytes) / Double(max(1, row.residentBytes))
            return [
                "\(row.size.keys)", "\(row.size.valueSizeBytes) B", row.server,
                "\(row.diskBytes >> 20) MiB", "\(decimals(row.seconds, 2)) s",
                "\(row.residentBytes >> 20) MiB", "\(row.peakBytes >> 20) MiB", decimals(ratio, 2),
            ]
        }
        return Markdown.table(header, cells)
    }
}
