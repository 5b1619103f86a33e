import Foundation
import KVClient
import TextFormats

/// The command line of etcdctl 3.5: a command of one or two words, and flags in any position.
struct Etcdctl3App {
    static let version = "3.5"

    private let words: [CommandWord]
    /// The positions of the first two words that are not flags or their values.
    private let positions: [Int]

    init(_ words: [CommandWord]) {
        self.words = words
        let flags = Etcdctl3Command.globalFlags + Etcdctl3Command.all.flatMap(\.flags)
        positions = Array(PosixFlags.argumentPositions(in: words, flags).prefix(2))
    }

    private var names: [String] { positions.map { words[$0].text } }

    /// nil if the line names no command, or only a group.
    var command: Etcdctl3Command? {
        let path = Etcdctl3Command.expand(names)
        return Etcdctl3Command.all.first { path.starts(with: $0.path) }
    }

    /// The words that name the command, as they were typed.
    var typedPath: [String] { Array(names.prefix(command?.path.count ?? 0)) }

    /// The word that names the command or the group, also after `help`.
    var topic: [String] { Array(names.drop { $0 == "help" }.prefix(1)) }

    /// Whether `topic` is a command or a group.
    var isKnown: Bool {
        let first = Etcdctl3Command.expand(topic).first
        return Etcdctl3Command.all.contains { $0.path.first == first }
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
        return try PosixFlags(Etcdctl3Command.globalFlags + command.flags, parsing: rest)
    }

    /// Returns the flags, with the variables of those that are not set.
    private func settings(of command: Etcdctl3Command) throws -> PosixFlags {
        var flags = try flags(of: command)
        try flags.fill(Etcdctl3Command.globalFlags, from: ProcessInfo.processInfo.environment)
        return flags
    }

    private func run(_ command: Etcdctl3Command) async throws {
        guard try !flags(of: command).bool("help") else {
            return Console.print(command.help, terminator: "")
        }
        let flags = try settings(of: command)
        try command.check(argumentsCount: flags.arguments.count)
        try await command.action(Etcdctl3Context(flags))
    }

    /// Lists all commands or those of a group. Throws if a word is unknown.
    private func showHelp() throws {
        let flags = try PosixFlags(Etcdctl3Command.globalFlags, parsing: words)
        var topic = flags.arguments.map(\.text)
        if topic.first == "help" { topic.removeFirst() }
        topic = Etcdctl3Command.expand(topic)
        let matches = Etcdctl3Command.all.filter { $0.path.starts(with: topic) }
        guard let first = matches.first else {
            let name = GoText.quoted(topic.prefix(2).joined(separator: " "))
            throw Etcdctl3Error("unknown command \(name) for \"etcdctl\". See 'etcdctl help'.")
        }
        Console.print(
            first.path == topic ? first.help : Etcdctl3Command.help(listing: matches),
            terminator: "")
    }
}
