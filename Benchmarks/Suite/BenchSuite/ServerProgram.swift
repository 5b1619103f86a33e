import FoundationEssentials
import LoadGenerator

/// A server to measure: a program that takes etcd's flags and serves the v2 API.
struct ServerProgram: Codable, Sendable, Equatable {
    /// The name in tables and plots, such as `etcd 3.4.23`.
    var name: String
    /// The program and the flags that it always gets.
    var command: [String]

    init(name: String, command: [String]) {
        self.name = name
        self.command = command
    }

    /// Names the server by its program and the version that `--version` prints.
    /// - Parameter commandLine: words separated by spaces.
    init(commandLine: String) throws(BenchError) {
        let words = commandLine.split(separator: " ").map(String.init)
        guard let program = words.first else {
            throw BenchError(
                .badOption("--peer"), advice: "Give a program and its flags: 'etcd --enable-v2'.")
        }
        let output = try Program.output(of: [program, "--version"])
        let name = program.split(separator: "/").last.map(String.init) ?? program
        self.init(
            name: [name, Self.version(in: output)].compactMap(\.self).joined(separator: " "),
            command: words)
    }

    /// Asks the program's help. Only a kvd has the flag.
    func takesClientThreads() -> Bool {
        let help = try? Program.output(of: [command[0], "--help"])
        return help?.contains("--client-threads") ?? false
    }

    /// Returns the first word that looks like a version: `3.4.23` of `etcd Version: 3.4.23`.
    static func version(in text: String) -> String? {
        text.split(whereSeparator: \.isWhitespace).first { word in
            word.contains(".") && word.first?.isNumber == true
        }.map(String.init)
    }

    /// kvd from `KVD_BIN`, with the flags in `KVD_FLAGS`.
    static var kvd: ServerProgram {
        ServerProgram(
            name: "kvd",
            command: line("kvd", "KVD").split(separator: " ").map(String.init))
    }

    /// The servers of a comparison: kvd, etcd (`ETCD_BIN`, `ETCD_FLAGS`) and the peers, each with a
    /// name of its own.
    static func chosen(peers: [String] = []) throws(BenchError) -> [ServerProgram] {
        try kvd(with: [line("etcd", "ETCD", "--enable-v2")] + peers)
    }

    /// As `chosen`, without the flag for the v2 API, which etcd 3.6 lacks.
    static func chosenForV3(peers: [String]) throws(BenchError) -> [ServerProgram] {
        try kvd(with: [line("etcd", "ETCD")] + peers)
    }

    /// kvd and the peers, each with a name of its own.
    static func kvd(with peers: [String]) throws(BenchError) -> [ServerProgram] {
        var servers = [kvd]
        for peer in peers {
            var server = try ServerProgram(commandLine: peer)
            let name = server.name
            var number = 2
            while servers.contains(where: { $0.name == server.name }) {
                server.name = "\(name) (\(number))"
                number += 1
            }
            servers.append(server)
        }
        return servers
    }

    private static func line(_ program: String, _ variable: String, _ flags: String = "") -> String
    {
        let variables = ProcessInfo.processInfo.environment
        let added = variables["\(variable)_FLAGS"] ?? ""
        return "\(variables["\(variable)_BIN"] ?? program) \(flags) \(added)"
    }
}
