internal import CommandSupport
internal import Foundation
internal import TextFormats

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

    var names: [String] { positions.map { words[$0].text } }

    /// nil if the line names no command, or only a group.
    var command: Etcdctl3Command? { Etcdctl3Command.all.first { names.starts(with: $0.path) } }

    /// Whether the first word is a command or a group.
    var isKnown: Bool { Etcdctl3Command.all.contains { $0.path.first == names.first } }

    /// Whether the line has a command, and only flags of that command.
    var isValid: Bool { (try? command.map(flags(of:))) != nil }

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

    private func run(_ command: Etcdctl3Command) async throws {
        var flags = try flags(of: command)
        if flags.bool("help") { return Console.print(command.help, terminator: "") }
        try flags.fill(Etcdctl3Command.globalFlags, from: ProcessInfo.processInfo.environment)
        try command.check(argumentsCount: flags.arguments.count)
        try await command.action(Etcdctl3Context(flags))
    }

    /// Lists all commands or those of a group. Throws if a word is unknown.
    private func showHelp() throws {
        let flags = try PosixFlags(Etcdctl3Command.globalFlags, parsing: words)
        var topic = flags.arguments.map(\.text)
        if topic.first == "help" { topic.removeFirst() }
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
