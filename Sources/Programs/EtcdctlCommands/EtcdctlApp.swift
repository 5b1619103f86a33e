internal import CommandSupport

/// etcdctl's command line: flags, a command, the command's flags.
///
///     etcdctl [global flags] COMMAND [flags] ARGUMENTS
///     etcdctl [global flags] GROUP [flags] COMMAND [flags] ARGUMENTS
///
/// An invalid flag prints the help on standard output and exits with 0, as scripts for 2.3 expect.
struct EtcdctlApp {
    private let program: String

    init(program: String) { self.program = program }

    func run(_ words: [CommandWord]) async -> Int32 {
        let level = EtcdctlLevel(
            name: "etcdctl", helpName: program, usage: "A simple command line client for etcd.",
            commands: EtcdctlCommand.all, flags: EtcdctlCommand.globalFlags)
        let global = GoFlagSet(level.flags, parsing: words)
        if let (second, first) = global.doubled {
            Console.print("Cannot use two forms of the same flag: \(second) \(first)")
            level.showHelp()
        } else if global.isBroken {
            Console.print("Incorrect Usage.\n")
            level.showHelp()
        } else if global.bool("help") {
            level.showHelp()
        } else if global.bool("version") {
            Console.print("etcdctl version \(EtcdctlLevel.version)")
        } else {
            do { try await run(global.arguments, at: level, global) } catch let exit as Exit {
                return exit.code
            } catch {
                // Errors of the member, user and role commands are printed here.
                Console.error("\(error)")
                return 1
            }
        }
        return 0
    }

    /// - Parameter words: the command and what follows it.
    private func run(
        _ words: [CommandWord], at level: EtcdctlLevel, _ global: GoFlagSet
    ) async throws {
        guard let name = words.first?.text else { return level.showDefaultHelp() }
        guard let command = level.command(name) else { return level.showHelp(of: name) }
        if !command.subcommands.isEmpty {
            return try await runGroup(command, Array(words.dropFirst()), global)
        }
        let own = GoFlagSet(command.flags + [.help], parsing: Self.flagsFirst(words))
        if own.isBroken {
            Console.print("Incorrect Usage.\n")
            level.showHelp(of: name)
        } else if let (second, first) = own.doubled {
            Console.print("Cannot use two forms of the same flag: \(second) \(first)\n")
            level.showHelp(of: name)
        } else if own.bool("help") {
            level.showHelp(of: name)
        } else if let action = command.action {
            try await action(EtcdctlContext(global: global, own: own))
        } else if let topic = own.arguments.first?.text {
            level.showHelp(of: topic)
        } else {
            level.showHelp()
        }
    }

    private func runGroup(
        _ group: EtcdctlCommand, _ words: [CommandWord], _ global: GoFlagSet
    ) async throws {
        let name = "etcdctl \(group.names[0])"
        let level = EtcdctlLevel(
            name: name, helpName: name, usage: group.usage, commands: group.subcommands,
            flags: [.help], isGroup: true)
        let flags = GoFlagSet(level.flags, parsing: words)
        if let (second, first) = flags.doubled {
            Console.print("Cannot use two forms of the same flag: \(second) \(first)\n")
            level.showGroupHelp()
        } else if flags.isBroken {
            Console.print("Incorrect Usage.\n")
            level.showGroupHelp()
        } else {
            try await run(flags.arguments, at: level, global)
        }
    }

    /// Reorders a command's words as etcdctl's parser does: the first flag and all later words move
    /// to the front. So `set /a --ttl 5 x` sets the key `x`.
    private static func flagsFirst(_ words: [CommandWord]) -> [CommandWord] {
        let end = words.firstIndex(of: "--") ?? words.count
        let dash = UInt8(ascii: "-")
        guard let flag = words[..<end].firstIndex(where: { $0.bytes.first == dash }) else {
            return Array(words.dropFirst())
        }
        guard flag > 0 else { return Array(words) }
        return Array(words[flag..<end] + words[1..<flag] + words[end...])
    }
}
