import FoundationEssentials
import Histogram
package import LoadGenerator

/// Everything that a run of the suite has measured, as it is in `results.json`. Tables and plots
/// are made from it alone.
package struct SuiteResult: Codable, Sendable {
    /// A load on a server.
    package struct Measurement: Codable, Sendable {
        package enum Experiment: String, Codable, Sendable {
            case connections, rate, valueSize = "value-size"
            /// kvd with separate client threads, for the cost of each thread.
            case threads
        }

        package var experiment: Experiment
        package var server: String
        package var members: Int
        package var round: Int
        package var result: BenchReport
        /// CPU time of all members for each successful request, by thread.
        package var cpuMicroseconds: [String: Double]
        /// Bytes that all members wrote to their disks, for each successful request.
        package var writtenBytes: Double
    }

    /// The size of a server with some number of keys.
    package struct Size: Codable, Sendable, Equatable {
        package var server: String
        package var keys: Int
        package var residentBytes: Int
        package var diskBytes: Int
    }

    /// Latencies over time, at a constant rate.
    package struct Timeline: Codable, Sendable, Equatable {
        package var server: String
        package var ratePerSecond: Int
        package var intervalSeconds: Double
        /// nil if no request of the interval succeeded.
        package var p99Microseconds: [Double?]
    }

    /// The time without an acknowledged write after `kill -9` of the leader.
    package struct Failover: Codable, Sendable, Equatable {
        package var server: String
        package var seconds: Double
    }

    /// Many streams that watch the same keys.
    package struct Fanout: Codable, Sendable, Equatable {
        package var server: String
        package var watchers: Int
        /// The rate of the writes; nil in the results of older versions.
        package var ratePerSecond: Int?
        /// nil if the writes take more memory than the watchers.
        package var residentBytesEach: Int?
        package var result: BenchReport.Watch
    }

    package var machine: MachineFacts
    /// The day on which the run began, as `2026-12-19`.
    package var date: String
    package var command: String
    package var elapsedSeconds = 0.0
    /// The names of the servers. The first one is compared with the others.
    package var servers: [String]
    package var floor: MachineFloor
    package var measurements: [Measurement] = []
    package var sizes: [Size] = []
    package var timelines: [Timeline] = []
    package var failovers: [Failover] = []
    /// nil in the results of versions that did not measure them.
    package var fanouts: [Fanout]?
    package var restarts: [RestartTrials.Row]?
    package var catchUps: [CatchUpTrials.Row]?
    package var distances: [DistanceTrials.Row]?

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

    package init(folder: String) throws(BenchError) {
        let path = "\(folder)/\(Self.fileName)"
        do {
            self = try JSONDecoder().decode(Self.self, from: Data(contentsOf: URL(filePath: path)))
        } catch {
            throw BenchError(
                .badResults(file: path, reason: "\(error)"),
                advice: "Name a folder that `Scripts/bench` has written.")
        }
    }

    package func write(to folder: String) throws(BenchError) {
        try FileText.write(Self.json(self), to: "\(folder)/\(Self.fileName)")
    }

    static func json(_ value: some Encodable) -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        // All numbers are finite and all keys are strings, so encoding cannot fail.
        guard let data = try? encoder.encode(value) else { preconditionFailure("results encode") }
        return String(decoding: data, as: UTF8.self)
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
