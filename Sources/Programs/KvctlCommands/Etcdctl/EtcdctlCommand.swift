/// A command of etcdctl 2.3.8, with its help text, flags and action.
struct EtcdctlCommand: Sendable {
    typealias Action = @Sendable (EtcdctlContext) async throws -> Void

    var names: [String]
    var usage: String
    /// If empty, the help shows `[arguments...]`.
    var arguments = ""
    var description = ""
    var flags: [GoFlag] = []
    var subcommands: [EtcdctlCommand] = []
    var action: Action?

    init(
        _ names: String..., usage: String, arguments: String = "", description: String = "",
        flags: [GoFlag] = [], subcommands: [EtcdctlCommand] = [], action: Action? = nil
    ) {
        (self.names, self.usage, self.arguments) = (names, usage, arguments)
        (self.description, self.flags) = (description, flags)
        (self.subcommands, self.action) = (subcommands, action)
    }

    /// Every list of commands includes `help`, which describes that list.
    static let help = EtcdctlCommand(
        "help", "h", usage: "Shows a list of commands or help for one command",
        arguments: "[command]")
}

/// The parsed flags and arguments of a command.
struct EtcdctlContext: Sendable {
    /// Flags before the command.
    let global: GoFlagSet
    /// Flags and arguments after the command.
    let own: GoFlagSet

    var arguments: [CommandWord] { own.arguments }
    /// The deadline that `--total-timeout` sets for a command that starts now.
    var deadline: ContinuousClock.Instant {
        ContinuousClock.now + global.duration("total-timeout")
    }

    func fail(_ text: String, code: Int32 = 1) -> Exit {
        Console.error(text)
        return Exit(code)
    }

    /// Prints a keys API, address or cluster error in etcdctl's format.
    func fail(_ failure: ClusterError, code: Int32) -> Exit {
        Console.error("Error:  \(failure)")
        if !failure.details.isEmpty {
            for (number, detail) in failure.details.enumerated() {
                Console.error("error #\(number): \(detail)")
            }
            Console.error("")
        }
        return Exit(code)
    }
}
