import ArgumentParser
import LoadGenerator

extension StoreSize: ExpressibleByArgument {
    init?(argument: String) { self.init(argument) }

    var defaultValueDescription: String { text }
}

func validateLoads(rounds: Int, seconds: Double) throws {
    guard rounds > 0 else { throw ValidationError("--rounds takes 1 or more.") }
    guard seconds > 0, seconds <= 3600 else {
        throw ValidationError("--seconds takes more than 0, and at most 3600.")
    }
}

/// The options of the commands that run one part of the suite and print its table.
struct TrialOptions: ParsableArguments {
    @Option(help: "A server to measure beside kvd, such as 'etcd --enable-v2'.")
    var peer: [String] = []
    @OptionGroup var content: ValueOptions
    @OptionGroup var results: ResultOptions

    /// - Parameter words: the command's name, which is also that of its section of the docs, and
    ///   its own options.
    /// - Returns: the sentence that says where and how the table was measured.
    @discardableResult
    func run(
        _ words: [String], _ table: ([ServerProgram], Testbed) throws -> String
    ) throws -> String {
        let testbed = try Testbed(valueKind: content.values)
        let origin = MachineFacts(folder: testbed.folder).origin(
            command: content.command(words, peers: peer))
        let text = "\(origin)\n\n\(try table(ServerProgram.kvd(with: peer), testbed))"
        print(text)
        try results.fillPage(words[0], with: text)
        return origin
    }
}

struct Restart: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Measure the time and the peak memory of a restart after kill -9, by size.")
    @Option(parsing: .upToNextOption, help: "Sizes of the store, each as KEYS or KEYSxBYTES.")
    var sizes = SuiteSettings.full.restarts.sizes
    @OptionGroup var trial: TrialOptions

    func run() throws {
        try trial.run(["restart", "--sizes"] + sizes.map(\.text)) { servers, testbed in
            RestartTrials.table(
                try RestartTrials(sizes: sizes).run(servers, on: testbed, report: Console.note))
        }
    }
}

struct CatchUp: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "catch-up",
        abstract: "Measure how fast a follower fetches the writes that it missed.")
    @Option(help: "Size of the store, as KEYS or KEYSxBYTES.")
    var size = SuiteSettings.full.catchUps.size
    @Option(help: "Numbers of missed writes.")
    var behind = NumberList(SuiteSettings.full.catchUps.gaps)
    @OptionGroup var trial: TrialOptions

    func run() throws {
        let trials = CatchUpTrials(size: size, gaps: behind.numbers)
        try trial.run(["catch-up", "--size", size.text, "--behind", behind.defaultValueDescription])
        { servers, testbed in
            CatchUpTrials.table(try trials.run(servers, on: testbed, report: Console.note))
        }
    }
}

struct Distance: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Measure three members with a delay between them.")
    @Option(help: "Round trips between the members, in milliseconds.")
    var roundTrips = NumberList(SuiteSettings.full.distances.roundTripMilliseconds)
    @Option(help: "Numbers of connections.")
    var connections = NumberList(SuiteSettings.full.distances.connectionCounts)
    @Option(help: "Loads, of put, get, qget and mixed.")
    var ops = KindList(SuiteSettings.full.distances.kinds)
    @Option(help: "Measured seconds of each load.")
    var seconds = 2.0
    @Option(help: "How often everything is measured. The medians count.")
    var rounds = 3
    @OptionGroup var trial: TrialOptions

    func validate() throws {
        try validateLoads(rounds: rounds, seconds: seconds)
        guard roundTrips.numbers.allSatisfy({ $0 <= 300 }) else {
            throw ValidationError("--round-trips takes at most 300: elections need three in 1 s.")
        }
    }

    func run() throws {
        let trials = DistanceTrials(
            roundTripMilliseconds: roundTrips.numbers, connectionCounts: connections.numbers,
            kinds: ops.kinds, load: .seconds(seconds), roundCount: rounds)
        let words = [
            "distance", "--round-trips", roundTrips.defaultValueDescription, "--connections",
            connections.defaultValueDescription, "--ops", ops.defaultValueDescription, "--seconds",
            "\(seconds)", "--rounds", "\(rounds)",
        ]
        try trial.run(words) { servers, testbed in
            DistanceTrials.table(try trials.run(servers, on: testbed, report: Console.note))
        }
    }
}

extension ThreadTrials.Load: ExpressibleByArgument {}

struct Threads: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Measure each thread's CPU time for a write, and the ceiling that follows.",
        discussion: "A peer is a kvd of version 0.3.0 or later, or an etcd with the v2 API.")
    @Option(parsing: .upToNextOption, help: "The loads.")
    var loads = ThreadTrials.Load.allCases
    @Option(help: "Measured seconds of each load.")
    var seconds = 3.0
    @Option(help: "How often everything is measured. The medians count.")
    var rounds = 3
    @OptionGroup var trial: TrialOptions

    func validate() throws { try validateLoads(rounds: rounds, seconds: seconds) }

    func run() throws {
        let trials = ThreadTrials(loads: loads, duration: .seconds(seconds), roundCount: rounds)
        let chosen = loads == ThreadTrials.Load.allCases ? [] : ["--loads"] + loads.map(\.rawValue)
        let words = ["threads", "--seconds", "\(seconds)", "--rounds", "\(rounds)"] + chosen
        var rows: [ThreadTrials.Row] = []
        let origin = try trial.run(words) { servers, testbed in
            rows = try trials.run(servers, on: testbed, report: Console.note)
            return ThreadTrials.table(rows)
        }
        guard let table = ThreadTrials.inUseTable(rows) else { return }
        print("\n\(table)")
        try trial.results.fillPage("in-use", with: "\(origin)\n\n\(table)")
    }
}

struct Replication: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Measure Raft, the log and the peer streams of three members, without a store.")
    @Option(help: "Bytes of an entry.")
    var entrySize = 16
    @Option(help: "Numbers of entries that are not committed yet.")
    var inFlight = NumberList([512, 4096])
    @Option(help: "Measured seconds of each load. The logs grow by up to 500 MB in each.")
    var seconds = 2.0
    @OptionGroup var results: ResultOptions

    func validate() throws {
        try validateLoads(rounds: 1, seconds: seconds)
        guard (1...65_536).contains(entrySize),
            inFlight.numbers.allSatisfy({ $0 <= (64 << 20) / (entrySize + 32) })
        else {
            throw ValidationError("--entry-size takes 1 to 65536, and 64 MiB may be in flight.")
        }
    }

    func run() throws {
        let rows = try inFlight.numbers.map {
            try ReplicationTrial(entryBytes: entrySize, inFlightCount: $0, load: .seconds(seconds))
                .run()
        }
        let command = "Scripts/bench replication --seconds \(seconds)"
        let origin = MachineFacts(folder: try Testbed().folder).origin(command: command)
        let text = "\(origin)\n\n\(ReplicationTrial.table(rows))"
        print(text)
        try results.fillPage("replication", with: text)
    }
}
