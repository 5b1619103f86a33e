import FoundationEssentials
import Histogram
import LoadGenerator

/// Everything that a run of the suite has measured, as it is in `results.json`. Tables and plots
/// are made from it alone.
struct SuiteResult: Codable, Sendable {
    /// A load on a server.
    struct Measurement: Codable, Sendable {
        enum Experiment: String, Codable, Sendable {
            case connections, rate, valueSize = "value-size"
            /// kvd with separate client threads, for the cost of each thread.
            case threads
        }

        var experiment: Experiment
        var server: String
        var members: Int
        var round: Int
        var result: BenchReport
        /// CPU time of all members for each successful request, by thread.
        var cpuMicroseconds: [String: Double]
        /// Bytes that all members wrote to their disks, for each successful request.
        var writtenBytes: Double
    }

    /// The size of a server with some number of keys.
    struct Size: Codable, Sendable, Equatable {
        var server: String
        var keys: Int
        var residentBytes: Int
        var diskBytes: Int
    }

    /// Latencies over time, at a constant rate.
    struct Timeline: Codable, Sendable, Equatable {
        var server: String
        var ratePerSecond: Int
        var intervalSeconds: Double
        /// nil if no request of the interval succeeded.
        var p99Microseconds: [Double?]
    }

    /// The time without an acknowledged write after `kill -9` of the leader.
    struct Failover: Codable, Sendable, Equatable {
        var server: String
        var seconds: Double
    }

    /// Many streams that watch the same keys.
    struct Fanout: Codable, Sendable, Equatable {
        var server: String
        var watchers: Int
        /// The rate of the writes; nil in the results of older versions.
        var ratePerSecond: Int?
        /// nil if the writes take more memory than the watchers.
        var residentBytesEach: Int?
        var result: BenchReport.Watch
    }

    var machine: MachineFacts
    /// The day on which the run began, as `2026-12-19`.
    var date: String
    var command: String
    var elapsedSeconds = 0.0
    /// The names of the servers. The first one is compared with the others.
    var servers: [String]
    var floor: MachineFloor
    var measurements: [Measurement] = []
    var sizes: [Size] = []
    var timelines: [Timeline] = []
    var failovers: [Failover] = []
    /// nil in the results of versions that did not measure them.
    var fanouts: [Fanout]?
    var restarts: [RestartTrials.Row]?
    var catchUps: [CatchUpTrials.Row]?
    var distances: [DistanceTrials.Row]?
    var threads: [ThreadTrials.Row]?
    var replications: [ReplicationTrial.Row]?

    /// The measurements of one cell of the comparison, in the order of their rounds.
    func rounds(
        _ server: String, _ benchmark: String, members: Int, connections: Int
    ) -> [Measurement] {
        measurements.filter {
            $0.experiment == .connections && $0.server == server && $0.members == members
                && $0.result.benchmark == benchmark && $0.result.config.connections == connections
        }
    }
}

extension SuiteResult {
    private static let fileName = "results.json"

    init(folder: String) throws(BenchError) {
        let path = "\(folder)/\(Self.fileName)"
        do {
            self = try JSONDecoder().decode(Self.self, from: Data(contentsOf: URL(filePath: path)))
        } catch {
            throw BenchError(
                .badResults(file: path, reason: "\(error)"),
                advice: "Name a folder that `Scripts/bench` has written.")
        }
    }

    func write(to folder: String) throws(BenchError) {
        try FileText.write(jsonLine(self), to: "\(folder)/\(Self.fileName)")
    }
}

/// The latencies of a measurement in full, for `histograms.json`.
struct RawHistogram: Codable, Sendable {
    /// The position in `SuiteResult.measurements`.
    var measurement: Int
    /// Pairs of nanoseconds and the number of requests that took about as long.
    var buckets: [[UInt64]]

    init(measurement: Int, _ latencies: Recorder.Latencies) {
        self.measurement = measurement
        buckets = latencies.recordedValues().map { [$0.value, UInt64($0.count)] }
    }
}
