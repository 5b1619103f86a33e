import LoadGenerator

/// The images of a result.
struct SuitePlots {
    let result: SuiteResult

    /// Draws all images in `folder`.
    func draw(in folder: String) throws(BenchError) {
        for (name, plots) in [
            ("latency", latency), ("connections", connections), ("sizes", sizes),
            ("keys", keys), ("snapshots", snapshots),
        ] where plots.panels.contains(where: { !$0.lines.isEmpty }) {
            try Gnuplot.draw(name, plots.commands, in: folder)
        }
        try Gnuplot.draw("cpu", cpu.commands, in: folder)
    }

    private typealias Measurement = SuiteResult.Measurement
    private typealias Point = (x: Double, y: Double?)

    /// A line for each server that has points.
    private func lines(_ points: (String) -> [Point]) -> [LinePlots.Line] {
        result.servers.map { LinePlots.Line(name: $0, points: points($0)) }
            .filter { !$0.points.isEmpty }
    }

    /// The medians of all measurements of a server that have the same `x`.
    private func medians(
        _ server: String, _ experiment: Measurement.Experiment, x: (Measurement) -> Int?,
        y: (Measurement) -> Double?
    ) -> [Point] {
        var values: [Int: [Double]] = [:]
        for measurement in result.measurements
        where measurement.experiment == experiment && measurement.server == server {
            guard let x = x(measurement), let y = y(measurement), y > 0 else { continue }
            values[x, default: []].append(y)
        }
        return values.sorted { $0.key < $1.key }
            .map { (Double($0.key), Comparison.median($0.value)) }
    }

    var latency: LinePlots {
        let percentiles: [(String, (BenchReport.Latency) -> Double)] = [
            ("p50", \.p50), ("p99", \.p99), ("p99.9", \.p999),
        ]
        return LinePlots(
            title: "Latency of puts at a constant rate (one member, 64 connections)",
            sharesYAxis: true,
            panels: percentiles.map { name, value in
                LinePlots.Panel(
                    title: name, xLabel: "thousand puts a second",
                    yLabel: name == "p50" ? "milliseconds" : "", isLogY: true,
                    lines: lines { latencies(of: $0, value) })
            })
    }

    /// Milliseconds against thousand puts a second, for the rates that most rounds kept up with.
    private func latencies(of server: String, _ value: (BenchReport.Latency) -> Double) -> [Point] {
        let points = medians(server, .rate, x: \.result.config.ratePerSecond) {
            $0.keepsUp ? $0.result.latencyMicroseconds.map { value($0) / 1000 } : .infinity
        }
        return points.filter { $0.y?.isFinite == true }.map { ($0.x / 1000, $0.y) }
    }

    private var connections: LinePlots {
        let loads = [("put", "put"), ("get", "get"), ("qget", "get with quorum=true")]
        return LinePlots(
            title: "Throughput against connections (one member)",
            panels: loads.map { benchmark, title in
                let lines = lines { server in
                    medians(
                        server, .connections,
                        x: {
                            $0.members == 1 && $0.result.benchmark == benchmark
                                ? $0.result.config.connections : nil
                        }, y: { $0.result.requestsPerSecond / 1000 })
                }
                return LinePlots.Panel(
                    title: title, xLabel: "connections",
                    yLabel: benchmark == "put" ? "thousand requests a second" : "", isLogX: true,
                    xTicks: ticks(lines) { "\($0)" }, lines: lines)
            })
    }

    private var sizes: LinePlots {
        func panel(
            _ title: String, _ yLabel: String, isLogY: Bool, _ y: @escaping (Measurement) -> Double?
        ) -> LinePlots.Panel {
            let lines = lines {
                medians($0, .valueSize, x: { $0.result.config.valueSizeBytes }, y: y)
            }
            return LinePlots.Panel(
                title: title, xLabel: "size of a value", yLabel: yLabel, isLogX: true,
                isLogY: isLogY, xTicks: ticks(lines, bytes(_:)), lines: lines)
        }
        let members = lines { server in
            medians(
                server, .connections,
                x: {
                    $0.result.benchmark == "put" && $0.result.config.connections == 64
                        ? $0.members : nil
                }, y: { $0.result.requestsPerSecond / 1000 })
        }
        return LinePlots(
            title: "Puts against the size of values and of the cluster (64 connections)",
            panels: [
                panel("throughput", "puts a second", isLogY: true) { $0.result.requestsPerSecond },
                panel("written to the disk", "bytes for each byte of the user", isLogY: false) {
                    $0.writeAmplification
                },
                LinePlots.Panel(
                    title: "throughput", xLabel: "members", yLabel: "thousand puts a second",
                    xTicks: ticks(members) { "\($0)" }, lines: members),
            ])
    }

    private var keys: LinePlots {
        func panel(
            _ title: String, _ bytes: @escaping (SuiteResult.Size) -> Int
        ) -> LinePlots.Panel {
            LinePlots.Panel(
                title: title, xLabel: "thousand keys", yLabel: "MiB",
                lines: lines { server in
                    result.sizes.filter { $0.server == server }.map {
                        (Double($0.keys) / 1000, Double(bytes($0)) / 1_048_576)
                    }
                })
        }
        return LinePlots(
            title: "Memory and disk against keys (values of 128 bytes)",
            panels: [panel("resident memory") { $0.residentBytes }, panel("disk") { $0.diskBytes }])
    }

    private var snapshots: LinePlots {
        let keys = result.sizes.map(\.keys).max() ?? 0
        let rate = result.timelines.first?.ratePerSecond ?? 0
        return LinePlots(
            title: "p99 of \(rate) puts a second while snapshots of \(keys) keys are written",
            panels: [
                LinePlots.Panel(
                    xLabel: "seconds", yLabel: "milliseconds", isLogY: true,
                    lines: lines { server in
                        result.timelines.filter { $0.server == server }.flatMap { timeline in
                            timeline.p99Microseconds.enumerated().map { index, p99 in
                                (Double(index) * timeline.intervalSeconds, p99.map { $0 / 1000 })
                            }
                        }
                    })
            ])
    }

    private var cpu: BarPlot {
        var bars: [BarPlot.Bar] = []
        for (benchmark, title) in [("put", "put"), ("get", "get"), ("qget", "quorum get")] {
            for server in result.servers {
                let costs = result.threadCosts(
                    .connections, server: server, benchmark: benchmark)
                guard !costs.isEmpty else { continue }
                bars.append(.init(name: "\(title), \(server)", parts: costs))
            }
        }
        return BarPlot(
            title: "CPU time of the server for each request (64 connections), by thread",
            xLabel: "microseconds", bars: bars)
    }

    private func ticks(
        _ lines: [LinePlots.Line], _ text: (Int) -> String
    ) -> [(text: String, x: Double)] {
        Set(lines.flatMap(\.points).map(\.x)).sorted().map { (text(Int($0)), $0) }
    }

    private func bytes(_ count: Int) -> String {
        if count >= 1 << 20 { return "\(count >> 20) MiB" }
        return count >= 1024 ? "\(count >> 10) KiB" : "\(count) B"
    }
}

extension SuiteResult.Measurement {
    /// Whether the server answered the rate that was asked for. Latencies of one that does not keep
    /// up depend on the length of the run only.
    var keepsUp: Bool { result.unsent * 100 <= result.requests }

    /// Bytes written to the disk for each byte of keys and values.
    var writeAmplification: Double? {
        let config = result.config
        return result.requests > 0
            ? writtenBytes / Double(config.keySizeBytes + config.valueSizeBytes) : nil
    }
}

extension SuiteResult {
    /// CPU time in microseconds for each request to one member, the means of all rounds. The most
    /// expensive thread comes first, and threads below 2 % are summed up.
    func threadCosts(
        _ experiment: Measurement.Experiment, server: String, benchmark: String,
        connections: Int = 64
    ) -> [(name: String, value: Double)] {
        let rounds = measurements.filter {
            $0.experiment == experiment && $0.server == server && $0.members == 1
                && $0.result.benchmark == benchmark && $0.result.config.connections == connections
                && $0.result.requests > 0
        }
        var sums: [String: Double] = [:]
        for (name, cost) in rounds.flatMap(\.cpuMicroseconds) {
            sums[name, default: 0] += cost / Double(rounds.count)
        }
        let total = sums.values.reduce(0, +)
        let large = sums.filter { $0.value >= total / 50 }
        let rest = total - large.values.reduce(0, +)
        let costs = large.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
            .map { (name: $0.key, value: $0.value) }
        return rest > total / 1000 ? costs + [(name: "other threads", value: rest)] : costs
    }
}
