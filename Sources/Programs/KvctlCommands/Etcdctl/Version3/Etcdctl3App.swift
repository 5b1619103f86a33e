import Foundation
import KVClient
import TextFormats

/// The command line of etcdctl 3 and etcdutl: a command of one or two words, and flags anywhere.
struct Etcdctl3App {
    static let version = "3.5"

    private let tool: Etcdctl3Tool
    private let words: [CommandWord]
    /// The positions of the first two words that are not flags or their values.
    private let positions: [Int]

    init(_ words: [CommandWord], as tool: Etcdctl3Tool = .etcdctl) {
        (self.words, self.tool) = (words, tool)
        let flags = tool.globalFlags + tool.commands.flatMap(\.flags)
        positions = Array(PosixFlags.argumentPositions(in: words, flags).prefix(2))
    }

    private var names: [String] { positions.map { words[$0].text } }

    /// nil if the line names no command, or only a group.
    var command: Etcdctl3Command? {
        let path = tool.expand(names)
        return tool.commands.first { path.starts(with: $0.path) }
    }

    /// The words that name the command, as they were typed.
    var typedPath: [String] { Array(names.prefix(command?.path.count ?? 0)) }

    /// The word that names the command or the group, also after `help`.
    var topic: [String] { Array(names.drop { $0 == "help" }.prefix(1)) }

    /// Whether `topic` is a command or a group.
    var isKnown: Bool {
        let first = tool.expand(topic).first
        return tool.commands.contains { $0.path.first == first }
    }

    /// Whether the line has a command, and only flags of that command.
    var isValid: Bool { (try? command.map(flags(of:))) != nil }

    /// Whether it is valid, and has as many arguments as the command takes.
    var isComplete: Bool {
        guard let command, let flags = try? flags(of: command) else { return false }
        return (try? command.check(argumentsCount: flags.arguments.count)) != nil
    }

    /// Whether a flag or a variable names a user.
    var hasUser: Bool { settings?.isSet("user") == true }

    /// Whether each endpoint is a socket, or a name and a port without a scheme.
    var hasOnlyOwnEndpoints: Bool {
        guard let endpoints = settings?.list("endpoints"), !endpoints.isEmpty else { return false }
        return endpoints.allSatisfy {
            SocketEndpoint($0) != nil || $0.wholeMatch(of: /([A-Za-z][\w.-]*|\[.+\]):\d+/) != nil
        }
    }

    /// The endpoints and certificates, for `KeySpaceSurvey`; nil if they are invalid.
    var surveyConfiguration: KVClient.Configuration? {
        settings.flatMap { try? Etcdctl3Cluster(withoutUser: $0) }?.client.client.configuration
    }

    private var settings: PosixFlags? { try? command.map(settings(of:)) }

    func run() async -> Int32 {
        do {
            if let command { try await run(command) } else { try showHelp() }
            return 0
        } catch let exit as Exit {
            return exit.code
        } catch {
            let failure = Etcdctl3Error(error)
            Console.error("Error: \(failure.message)")
            return failure.code.rawValue
        }
    }

    private func flags(of command: Etcdctl3Command) throws -> PosixFlags {
        var rest = words
        for position in positions.prefix(command.path.count).reversed() {
            rest.remove(at: position)
        }
        return try PosixFlags(tool.globalFlags + command.flags, parsing: rest)
    }

    /// Returns the flags, with the variables of those that are not set.
    private func settings(of command: Etcdctl3Command) throws -> PosixFlags {
        var flags = try flags(of: command)
        guard tool.readsVariables else { return flags }
        try flags.fill(tool.globalFlags, from: ProcessInfo.processInfo.environment)
        return flags
    }

    private func run(_ command: Etcdctl3Command) async throws {
        guard try !flags(of: command).bool("help") else {
            return Console.print(tool.help(for: command), terminator: "")
        }
        let flags = try settings(of: command)
        try command.check(argumentsCount: flags.arguments.count, of: tool.name)
        try await command.action(Etcdctl3Context(flags))
    }

    /// Lists all commands or those of a group. Throws if a word is unknown.
    private func showHelp() throws {
        if let name = names.first, let reason = tool.refusals[name] {
            throw Etcdctl3Error("\(tool.name) \(name) is not supported: \(reason)")
        }
        let flags = try PosixFlags(tool.globalFlags, parsing: words)
        var topic = flags.arguments.map(\.text)
        if topic.first == "help" { topic.removeFirst() }
        topic = tool.expand(topic)
        let matches = tool.commands.filter { $0.path.starts(with: topic) }
        guard let first = matches.first else {
            let name = GoText.quoted(topic.prefix(2).joined(separator: " "))
            throw Etcdctl3Error(
                "unknown command \(name) for \"\(tool.name)\". See '\(tool.name) help'.")
        }
        Console.print(
            first.path == topic ? tool.help(for: first) : tool.help(listing: matches),
            terminator: "")
    }
}
