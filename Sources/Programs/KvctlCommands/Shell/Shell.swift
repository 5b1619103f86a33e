import ArgumentParser
import KVClient

/// The interactive shell that `kvctl` starts on a terminal if no command is given.
struct Shell {
    /// The options of the shell's own command line, which apply to each command.
    private var connection: ConnectionOptions
    /// `USER:PASSWORD`.
    private let user: String?

    private static let commands = (Kvctl.commandNames + ["api", "exit"]).sorted()
    private static let commandsWithoutCluster = [
        "help", "restore", "check", "completion", "manual",
    ]

    /// Asks for the password, once for all commands.
    init(_ connection: ConnectionOptions) throws {
        self.connection = connection
        user = try connection.client().configuration.credentials.map { "\($0.user):\($0.password)" }
    }

    mutating func run() async -> Int32 {
        var history = ShellHistory(
            path: Environment.value(of: "HOME").map { "\($0)/.kvctl_history" })
        Console.print("See kvctl --help for commands. Tab completes, exit or Ctrl-D quits.")
        Console.print("api 2 and api 3 choose the API.")
        while let line = await LineEditor(history: history.lines, complete: complete).readLine(
            prompt: connection.isV3 ? "kvctl v3> " : "kvctl> ")
        {
            guard let words = ShellWords.split(line) else {
                Console.error("a quote is not closed")
                continue
            }
            guard let first = words.first else { continue }
            if first == "exit" || first == "quit" { return 0 }
            history.add(line)
            if first == "api" {
                let version = APIVersion(rawValue: words.dropFirst().joined())
                if let version {
                    connection.api = version
                } else {
                    Console.error("give api 2 or api 3")
                }
                continue
            }
            guard let child = ShellCommand.start(withOptions(words), user: user) else { return 1 }
            InterruptPause.during { _ = child.wait() }
        }
        return 0
    }

    /// The options come first, so that those of the line replace them.
    private func withOptions(_ words: [String]) -> [String] {
        let words = Kvctl.commandFirst(words)
        guard let command = words.first, Kvctl.commandNames.contains(command),
            !Self.commandsWithoutCluster.contains(command)
        else { return words }
        return connection.words + words
    }

    private func complete(_ line: String) async -> LineEditor.Completions {
        guard let (words, typed) = ShellWords.split(unfinished: line) else { return ("", []) }
        guard !words.isEmpty else { return (typed, Self.commands.filter { $0.hasPrefix(typed) }) }
        return (
            typed,
            await KeyCompletion.candidates(typed, after: withOptions(words), user: user) ?? []
        )
    }
}
