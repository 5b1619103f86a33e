import ArgumentParser
import LoadGenerator

extension V3Plan.Kind: ExpressibleByArgument {}
extension V3Trial: ExpressibleByArgument {}

struct LoadV3: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "v3", abstract: "Load the v3 API by gRPC.",
        discussion: """
            The keys are below /bench/. get is linearizable, range asks for one of all keys, watch \
            times each put until its event, kubernetes has the calls of its API server, and update \
            only its transaction.
            """)
    @Argument(help: "The load.")
    var kind: V3Plan.Kind
    @Argument(help: "Client URLs, http:// or https://; connections are spread over them.")
    var urls: [String]
    @Option(name: [.short, .long], help: "Connections that send calls.")
    var connections = 16
    @Option(help: "Calls in flight on each connection.")
    var depth = 16
    @Option(help: "Threads that send; each takes up to one core.")
    var threads = 1
    @Option(help: "Number of keys.")
    var keys = 10_000
    @Option(help: "Bytes of a value.")
    var valueSize = 256
    @OptionGroup var content: ValueOptions
    @OptionGroup var preload: PreloadOptions
    @Flag(help: "Use serializable reads.")
    var serializable = false
    @Option(name: [.short, .long], help: "Seconds to measure.")
    var duration = 10.0
    @Option(help: "Seconds of load before measuring begins.")
    var warmup = 0.0
    @Option(help: "Calls a second. (default: 1000 for watch, else as fast as answered)")
    var rate: Int?
    @Option(help: "Watches, each on one key.")
    var watches = 10_000
    @Option(help: "Streams that carry the watches.")
    var streams = 100
    @Option(help: "The authority of the server's certificate. Without it, any is accepted.")
    var cacert: String?
    @Option(help: "The client's certificate.")
    var cert: String?
    @Option(help: "The key of the client's certificate.")
    var key: String?
    @Option(help: "NAME:PASSWORD, if auth is on.")
    var user: String?
    @Option(help: "Of keys, values and mix.")
    var seed: UInt64 = 1
    @Flag(help: "Print the result as one JSON object.")
    var json = false
    @Flag(help: "Progress on standard error, even if it is no terminal.")
    var progress = false

    func validate() throws {
        guard (0...86_400).contains(duration), (0...86_400).contains(warmup) else {
            throw ValidationError("--duration and --warmup take 0 to 86400.")
        }
    }

    func run() throws {
        let preloads = plan.readsKeys && preload.preload
        let report = V3Report(try plan.run(preloads: preloads, forcesProgress: progress))
        print(json ? report.json : report.text)
        if report.requests == 0 { throw ExitCode.failure }
    }

    private var plan: V3Plan {
        var servers = V3Servers(urls)
        (servers.authority, servers.certificate, servers.key) = (cacert, cert, key)
        servers.user = user
        var plan = V3Plan(kind, servers)
        (plan.connectionCount, plan.depth, plan.keyCount) = (connections, depth, keys)
        (plan.valueSizeBytes, plan.valueKind, plan.seed) = (valueSize, content.values, seed)
        (plan.duration, plan.warmup) = (.seconds(duration), .seconds(warmup))
        (plan.watchCount, plan.watchStreamCount) = (watches, streams)
        (plan.isSerializable, plan.ratePerSecond) = (serializable, rate ?? plan.ratePerSecond)
        plan.threadCount = threads
        return plan
    }
}

struct CompareV3: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "compare-v3", abstract: "Compare kvd and etcd by the v3 API, alternately.")
    @Option(parsing: .upToNextOption, help: "The rows to measure. (default: all)")
    var rows: [V3Trial] = []
    @Option(help: "Measured seconds of each load.")
    var seconds = 4.0
    @Option(help: "How often each load is measured. The medians count.")
    var rounds = 3
    @Option(help: "The store of lone-get, range and restart, as KEYSxBYTES.")
    var size = StoreSize(keys: 1_000_000, valueSizeBytes: 1024)
    @Option(help: "A further server: a program that takes etcd's flags, and flags for it.")
    var peer: [String] = []
    @OptionGroup var results: ResultOptions

    func validate() throws { try validateLoads(rounds: rounds, seconds: seconds) }

    func run() throws {
        let comparison = V3Comparison(
            trials: rows.isEmpty ? V3Trial.allCases : rows, load: .seconds(seconds),
            warmup: .seconds(min(1, seconds / 2)), roundCount: rounds, largeStore: size)
        let testbed = try Testbed()
        let origin = MachineFacts(folder: testbed.folder).origin(command: command)
        let outcome = try comparison.run(
            ServerProgram.chosenForV3(peers: peer), on: testbed, report: Console.note)
        let text = "\(origin)\n\n\(outcome.table)"
        print(text)
        guard results.publish else { return }
        try outcome.draw(in: "\(results.root)/Benchmarks/results/published")
        let image = "![kvd against etcd](../Benchmarks/results/published/v3.svg)"
        try results.fillPage("v3", with: "\(text)\n\n\(image)")
    }

    private var command: String {
        let chosen = rows.isEmpty ? [] : ["--rows"] + rows.map(\.rawValue)
        let words = ["Scripts/bench v3 --seconds \(seconds) --rounds \(rounds) --size \(size.text)"]
        return (words + chosen + peer.map { "--peer '\($0)'" }).joined(separator: " ")
    }
}
