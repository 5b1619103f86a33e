import ArgumentParser
import CEpoll
import LoadGenerator

/// Numbers separated by commas.
struct NumberList: ExpressibleByArgument {
    var numbers: [Int]

    init(_ numbers: [Int]) { self.numbers = numbers }

    init?(argument: String) {
        numbers = []
        for part in argument.split(separator: ",") {
            guard let number = Int(part), number > 0 else { return nil }
            numbers.append(number)
        }
        if numbers.isEmpty { return nil }
    }

    var defaultValueDescription: String { numbers.map(String.init).joined(separator: ",") }
}

struct KindList: ExpressibleByArgument {
    var kinds: [BenchPlan.Kind]

    init(_ kinds: [BenchPlan.Kind]) { self.kinds = kinds }

    init?(argument: String) {
        kinds = argument.split(separator: ",").compactMap { BenchPlan.Kind(rawValue: String($0)) }
        if kinds.isEmpty || kinds.count != argument.split(separator: ",").count { return nil }
    }

    var defaultValueDescription: String { kinds.map(\.rawValue).joined(separator: ",") }
}

struct Compare: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Compare the throughput of kvd and etcd on this machine, alternately.")
    @Option(help: "Measured seconds of each load.")
    var seconds = 5.0
    @Option(help: "Seconds of load before each.")
    var warmup = 1.0
    @Option(help: "How often everything is measured. The medians count.")
    var rounds = 3
    @Option(help: "Cluster size: 1, 3 or all.")
    var members = "all"
    @Option(help: "Numbers of connections.")
    var connections = NumberList([1, 64, 256])
    @Option(help: "Loads, of put, get, qget and mixed.")
    var ops = KindList([.put, .get, .qget])
    @Option(help: "Bytes of a value.")
    var valueSize = 128
    @OptionGroup var content: ValueOptions
    @Option(help: "Number of keys.")
    var keys = 10_000
    @Flag(help: "Load all members instead of only the leader.")
    var spread = false
    @Option(help: "A file for everything as JSON.")
    var out = ".build/bench-compare.json"

    func validate() throws {
        guard ["1", "3", "all"].contains(members) else {
            throw ValidationError("--members takes 1, 3 or all.")
        }
        guard rounds > 0 else { throw ValidationError("--rounds takes 1 or more.") }
    }

    func run() throws {
        let testbed = try Testbed(valueKind: content.values)
        let machine = MachineFacts(folder: testbed.folder).text
        let servers = try ServerProgram.chosen()
        var runs: [Comparison.Run] = []
        for memberCount in Int(members).map({ [$0] }) ?? [1, 3] {
            let comparison = ServerComparison(
                loads: connections.numbers.flatMap { count in ops.kinds.map { ($0, count) } },
                load: .seconds(seconds), warmup: .seconds(warmup), roundCount: rounds,
                size: StoreSize(keys: keys, valueSizeBytes: valueSize), memberCount: memberCount,
                loadsAllMembers: spread)
            runs += try comparison.run(servers, on: testbed, didLoad: Self.note)
        }
        let result = Comparison(runs: runs)
        print("\(machine); medians of \(rounds), \(seconds) s each")
        print(result.table)
        try result.write(to: out, machine: machine)
        Console.note("everything is in \(out)")
    }

    private static func note(_ run: Comparison.Run) {
        Console.note(
            "round \(run.round)  \(run.members) member(s)  \(run.server)  \(run.result.benchmark)  "
                + "\(run.result.config.connections) connections: "
                + "\(decimals(run.result.requestsPerSecond, 0)) req/s")
    }
}

struct TestGenerator: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "self",
        abstract: "Measure the load generator against a server that does nothing.")
    @Option(help: "Measured seconds of each load.")
    var seconds = 5.0
    @Option(help: "How often everything is measured.")
    var rounds = 3
    @Option(help: "Numbers of connections.")
    var connections = NumberList([64])
    @Option(help: "Numbers of requests in flight on a connection.")
    var pipelines = NumberList([1, 16])

    func run() throws {
        let testbed = try Testbed()
        // The generator and the server get a core each, if there are two.
        try TrivialServer.running(onCore: 0) { endpoint throws(BenchError) in
            // Threads that are started from now on inherit it.
            kvd_bench_bind_to_core(1)
            var plan = BenchPlan(.put, [endpoint])
            (plan.limit, plan.warmup) = (.duration(.seconds(seconds)), .seconds(1))
            let loads = connections.numbers.flatMap { count in pipelines.numbers.map { (count, $0) }
            }
            for turn in Turn.all(of: [endpoint], loads: loads, roundCount: rounds) {
                (plan.connectionCount, plan.pipelineDepth) = turn.load
                let lines = BenchReport(try testbed.load(plan)).text.split(separator: "\n")
                // The generator is what is measured here, so it is busy.
                print(lines.filter { !$0.hasPrefix("note: the gen") }.joined(separator: "\n"))
            }
        }
    }
}

struct Snapshot: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Compare the p99 of puts while kvd writes a snapshot with that without.")
    @Option(help: "Number of keys.")
    var keys = 1_000_000
    @Option(help: "Puts a second.")
    var rate = 20_000
    @Option(help: "Seconds of each load.")
    var seconds = 2.0
    @Option(help: "Number of snapshots to see.")
    var rounds = 7
    @OptionGroup var content: ValueOptions

    func run() throws {
        let comparison = SnapshotComparison(
            keyCount: keys, ratePerSecond: rate, load: .seconds(seconds), snapshotCount: rounds)
        let outcome = try comparison.run(
            .kvd, on: Testbed(valueKind: content.values), report: Console.note)
        print(outcome.text)
    }
}

struct TLS: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tls",
        abstract: "Compare plain HTTP with TLS, of kvd and etcd alternately, by wrk.",
        discussion: """
            The loads are put and get on connections that stay, and new: a connection for each get.
            """)
    @Option(help: "Seconds of each load.")
    var seconds = 4.0
    @Option(help: "How often everything is measured. The medians count.")
    var rounds = 3
    @Option(help: "Number of connections.")
    var connections = 64
    @OptionGroup var results: ResultOptions

    func run() throws {
        let comparison = TLSComparison(
            load: .seconds(seconds), roundCount: rounds, connectionCount: connections)
        let testbed = try Testbed()
        let table = try comparison.run(ServerProgram.chosen(), on: testbed, report: Console.note)
        let origin = MachineFacts(folder: testbed.folder).origin(
            command: "Scripts/bench tls --seconds \(seconds) --rounds \(rounds) "
                + "--connections \(connections)")
        print(table)
        try results.fillPage("tls", with: "\(origin)\n\n\(table)")
    }
}
