import LoadGenerator

/// The samples of a `V3Comparison`, as a table and a plot of their medians.
struct V3Results {
    struct Sample {
        /// Calls a second, or microseconds if the trial measures a time.
        var figure: Double
        /// The servers' CPU time for each call.
        var cpuMicroseconds = 0.0
        /// Of a restart.
        var peakBytes = 0
        /// Failed calls, missed events and lost keys.
        var faultsCount = 0

        func text(of trial: V3Trial) -> String {
            let main =
                trial.isTime
                ? BenchReport.Latency.time(figure) : "\(decimals(figure, 0))/s"
            let cost =
                trial == .restart
                ? "peak \(peakBytes >> 20) MiB" : "\(decimals(cpuMicroseconds, 1)) µs of CPU"
            return "\(main), \(cost)" + (faultsCount > 0 ? ", **\(faultsCount) failed**" : "")
        }
    }

    private let servers: [String]
    private let largeStore: StoreSize
    private var samples: [V3Trial: [String: [Sample]]] = [:]

    /// - Parameter servers: the first is compared with the others.
    init(servers: [String], largeStore: StoreSize) {
        (self.servers, self.largeStore) = (servers, largeStore)
    }

    mutating func add(_ sample: Sample, _ trial: V3Trial, server: String) {
        samples[trial, default: [:]][server, default: []].append(sample)
    }

    var table: String {
        let rows = trials.map { trial in
            [trial.title(largeStore)] + servers.map { median(trial, $0).text(of: trial) }
                + servers.dropFirst().map { "\(decimals(advantage(trial, over: $0), 1)) ×" }
        }
        return Markdown.table(
            ["work"] + servers + servers.dropFirst().map { "against \($0)" }, rows)
    }

    /// Draws `v3.svg`. A range is left out, because its bar would dwarf all others.
    func draw(in folder: String) throws(BenchError) {
        guard servers.count > 1 else { return }
        let bars = trials.filter { $0 != .range }.map {
            BarPlot.Bar(name: $0.rawValue, parts: [(servers[0], advantage($0, over: servers[1]))])
        }
        let plot = BarPlot(
            title: "The v3 API by gRPC", xLabel: "times as fast as \(servers[1])", bars: bars)
        try Gnuplot.draw("v3", plot.commands, in: folder)
    }

    private var trials: [V3Trial] { V3Trial.allCases.filter { samples[$0] != nil } }

    private func median(_ trial: V3Trial, _ server: String) -> Sample {
        let all = samples[trial]?[server] ?? []
        return Sample(
            figure: Comparison.median(all.map(\.figure)),
            cpuMicroseconds: Comparison.median(all.map(\.cpuMicroseconds)),
            peakBytes: all.map(\.peakBytes).max() ?? 0,
            faultsCount: all.map(\.faultsCount).reduce(0, +))
    }

    /// How many times as fast the first server is; 0 if a figure is missing.
    private func advantage(_ trial: V3Trial, over other: String) -> Double {
        let (own, theirs) = (median(trial, servers[0]).figure, median(trial, other).figure)
        guard own > 0, theirs > 0 else { return 0 }
        return trial.isTime ? theirs / own : own / theirs
    }
}
