import ArgumentParser
import LoadGenerator

extension KeyOrder: ExpressibleByArgument {}
extension BenchPlan.WatchMode: ExpressibleByArgument {}
extension ValueKind: ExpressibleByArgument {}

struct ValueOptions: ParsableArguments {
    @Option(help: "half: values compress to about half. repeated: all values are the same text.")
    var values = ValueKind.half

    /// Returns the command that repeats a run, for the docs.
    func command(_ words: [String], peers: [String]) -> String {
        let own = values == .half ? [] : ["--values \(values.rawValue)"]
        return (["Scripts/bench"] + words + own + peers.map { "--peer '\($0)'" }).joined(
            separator: " ")
    }
}

struct PreloadOptions: ParsableArguments {
    @Flag(inversion: .prefixedNo, help: "Write every key once before the run.")
    var preload = true
}

/// The options that all loads share.
struct LoadOptions: ParsableArguments {
    @Argument(help: "Client URLs; connections are spread over them.")
    var urls: [String] = ["http://127.0.0.1:2379"]

    @Option(name: [.short, .long], help: "Connections that send requests.")
    var connections = 64
    @Option(help: "Requests in flight on each connection.")
    var pipeline = 1
    @Option(help: "Threads that send; each takes up to one core.")
    var threads = 1
    @Option(help: "Number of keys.")
    var keys = 10_000
    @Option(help: "Bytes of a key's last path element.")
    var keySize = 16
    @Option(help: "Bytes of a value.")
    var valueSize = 128
    @OptionGroup var content: ValueOptions
    @Option(help: "sequential or random.")
    var keyOrder = KeyOrder.random
    @Option(help: "Directory of the keys.")
    var prefix = "bench"
    @Option(name: [.short, .long], help: "Seconds to measure. (default: 10)")
    var duration: Double?
    @Option(name: [.customShort("n"), .long], help: "Stop after so many requests instead.")
    var requests: Int?
    @Option(help: "Seconds of load before measuring begins.")
    var warmup = 0.0
    @Option(help: "Requests a second of all connections together. (default: as fast as answered)")
    var rate: Int?
    @Option(help: "Seconds without an answer before a connection is given up.")
    var timeout = 10.0
    @Option(help: "Of keys, values and mix; the same seed gives the same requests.")
    var seed: UInt64 = 1
    @Flag(help: "Find the leader through the URLs and load it only.")
    var targetLeader = false
    @Flag(help: "Print the result as one JSON object.")
    var json = false
    @Flag(help: "Progress on standard error, even if it is no terminal.")
    var progress = false

    func validate() throws {
        if duration != nil, requests != nil {
            throw ValidationError("Give --duration or --requests, not both.")
        }
    }

    /// Runs the load and prints the results. Throws if the load cannot start or no
    /// request succeeds.
    func run(
        _ kind: BenchPlan.Kind, preload: Bool = false,
        adjust: (inout BenchPlan) -> Void = { _ in }
    ) throws {
        var plan = try plan(kind)
        adjust(&plan)
        try plan.validate()
        if targetLeader { plan.endpoints = [try LeaderLookup.leader(of: plan.endpoints)] }
        let report = BenchReport(try plan.run(preloads: preload, forcesProgress: progress))
        print(json ? report.json : report.text)
        if report.requests == 0 {
            Console.note("nothing succeeded: \(report.reasonForNothing)")
            throw ExitCode.failure
        }
    }

    private func plan(_ kind: BenchPlan.Kind) throws(BenchError) -> BenchPlan {
        var endpoints: [Endpoint] = []
        for url in urls { endpoints.append(try Endpoint(url: url)) }
        var plan = BenchPlan(kind, endpoints)
        plan.connectionCount = connections
        plan.pipelineDepth = pipeline
        plan.threadCount = threads
        plan.keyCount = keys
        plan.keySizeBytes = keySize
        plan.valueSizeBytes = valueSize
        plan.valueKind = content.values
        plan.keyOrder = keyOrder
        plan.prefix = prefix
        plan.limit = requests.map { .requests($0) } ?? .duration(seconds(duration ?? 10))
        plan.warmup = seconds(warmup)
        plan.ratePerSecond = rate
        plan.answerTimeout = seconds(timeout)
        plan.seed = seed
        return plan
    }

    /// Clamps the value to between zero and one day before converting it to an integer.
    private func seconds(_ value: Double) -> Duration {
        .nanoseconds(Int64(min(max(value, 0), 86_400) * 1e9))
    }
}

extension LoadPlan {
    /// Runs the load of a command. Ctrl-C ends the load, and not the process.
    func run(preloads: Bool, forcesProgress: Bool) throws -> LoadResult<Self> {
        let showsProgress = forcesProgress || Console.isTerminal
        let run = try BenchRun(takesSignals: true) { if showsProgress { Console.show($0) } }
        if preloads {
            if showsProgress { Console.note("writing \(keyCount) keys first") }
            guard try run.preload(self) != nil else {
                Console.note("interrupted before the run began")
                throw ExitCode.failure
            }
        }
        return try run(self)
    }
}
