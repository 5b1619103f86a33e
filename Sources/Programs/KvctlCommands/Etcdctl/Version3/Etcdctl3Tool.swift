/// A program with the command line of etcdctl 3: its commands, global flags and help.
struct Etcdctl3Tool: Sendable {
    let name: String
    let commands: [Etcdctl3Command]
    let globalFlags: [GoFlag]
    /// Whether `ETCDCTL_` variables set the global flags.
    let readsVariables: Bool
    /// The original's other commands. They make the same abbreviations ambiguous as there.
    let absent: [String]
    /// The reasons why some of the original's commands do not apply to kvd.
    var refusals: [String: String] = [:]

    static let etcdctl = Etcdctl3Tool(
        name: "etcdctl",
        commands: [
            Key3Commands.all, [Txn3Command.command, Watch3Command.command], Lease3Commands.all,
            Endpoint3Commands.all, Member3Commands.all, Snapshot3Commands.all, User3Commands.all,
            Role3Commands.all, Lock3Commands.all, [Etcdctl3Command.version(of: "etcdctl")],
        ].flatMap { $0 },
        globalFlags: Etcdctl3Command.globalFlags, readsVariables: true,
        absent: ["check", "completion", "help", "make-mirror"])

    static let etcdutl = Etcdctl3Tool(
        name: "etcdutl", commands: EtcdutlCommands.all, globalFlags: EtcdutlCommands.globalFlags,
        readsVariables: false, absent: ["completion", "help"], refusals: EtcdutlCommands.refusals)

    /// Whether a program with this path behaves as this tool.
    func isSelected(byProgram path: String) -> Bool {
        guard let file = path.split(separator: "/").last else { return false }
        return file == name || file.hasPrefix("\(name)-")
    }

    /// Replaces each word that begins exactly one command or group by its whole name.
    func expand(_ words: [String]) -> [String] {
        var (paths, expanded) = (commands.map(\.path) + absent.map { [$0] }, words)
        for (level, word) in words.prefix(2).enumerated() {
            let names = Set(paths.filter { $0.count > level }.map { $0[level] })
            let matches = names.contains(word) ? [word] : names.filter { $0.hasPrefix(word) }
            guard let name = matches.first, matches.count == 1, !word.isEmpty else { break }
            expanded[level] = name
            paths = paths.filter { $0.count > level && $0[level] == name }
        }
        return expanded
    }

    func help(for command: Etcdctl3Command) -> String {
        let own = command.flags.isEmpty ? "" : "\nOPTIONS:\n" + Self.lines(command.flags)
        return "USAGE:\n  \(name) \(command.form)\n\nIt \(command.usage).\n\(own)\n"
            + "GLOBAL OPTIONS:\n" + Self.lines(globalFlags)
    }

    func help(listing commands: [Etcdctl3Command]) -> String {
        let list = TabbedText.align(
            commands.map { "  \($0.path.joined(separator: " "))\t\($0.usage)\n" }.joined())
        return "USAGE:\n  \(name) COMMAND [OPTIONS] [ARGUMENTS]\n\nCOMMANDS:\n\(list)\n"
            + "GLOBAL OPTIONS:\n" + Self.lines(globalFlags)
    }

    private static func lines(_ flags: [GoFlag]) -> String {
        TabbedText.align(flags.map { "  \($0.summary)\t\($0.usage)\n" }.joined())
    }
}
