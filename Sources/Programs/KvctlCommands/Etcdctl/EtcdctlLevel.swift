/// A list of commands, etcdctl's own or that of a group such as `member`, and its help.
struct EtcdctlLevel {
    static let version = "2.3.8"

    let name: String
    /// The name shown in the help, based on how the program was invoked.
    let helpName: String
    let usage: String
    let commands: [EtcdctlCommand]
    let flags: [GoFlag]
    var isGroup = false

    private var listed: [EtcdctlCommand] { commands + [.help] }

    func command(_ name: String) -> EtcdctlCommand? {
        listed.first { $0.names.contains(name) }
    }

    private func show(_ text: String) {
        Console.print(TabbedText.align(text), terminator: "")
    }

    /// The help for a call without a command.
    func showDefaultHelp() {
        if isGroup { showGroupHelp() } else { showHelp() }
    }

    func showHelp() {
        show(
            """
            NAME:
               \(name) - \(usage)

            USAGE:
               \(helpName) [global options] command [command options] [arguments...]
               
            VERSION:
               \(Self.version)
               
            COMMANDS:
               \(commandLines)
            GLOBAL OPTIONS:
               \(Self.lines(flags))

            """)
    }

    func showGroupHelp() {
        show(
            """
            NAME:
               \(helpName) - \(usage)

            USAGE:
               \(helpName) command [command options] [arguments...]

            COMMANDS:
               \(commandLines)
            OPTIONS:
               \(Self.lines(flags))

            """)
    }

    func showHelp(of name: String) {
        if name.isEmpty { return showGroupHelp() }
        guard let command = command(name) else {
            return Console.print("No help topic for '\(name)'")
        }
        // etcdctl prints no name for the top-level help command.
        let isNameless = !isGroup && command.names == EtcdctlCommand.help.names
        let helpName = isNameless ? "" : "\(helpName) \(command.names[0])"
        var text = "NAME:\n   \(helpName) - \(command.usage)\n\nUSAGE:\n   \(helpName)"
        if !command.flags.isEmpty { text += " [command options]" }
        text += " " + (command.arguments.isEmpty ? "[arguments...]" : command.arguments)
        if !command.description.isEmpty {
            text += "\n\nDESCRIPTION:\n   \(command.description)"
        }
        if !command.flags.isEmpty { text += "\n\nOPTIONS:\n   \(Self.lines(command.flags))" }
        show(text + "\n")
    }

    private var commandLines: String {
        listed.map { "\($0.names.joined(separator: ", "))\t\($0.usage)\n   " }.joined()
    }

    private static func lines(_ flags: [GoFlag]) -> String {
        flags.map { "\($0.summary)\t\($0.usage)\n   " }.joined()
    }
}
