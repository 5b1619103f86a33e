/// etcdctl's command line: flags, a command, the command's flags.
///
///     etcdctl [global flags] COMMAND [flags] ARGUMENTS
///     etcdctl [global flags] GROUP [flags] COMMAND [flags] ARGUMENTS
///
/// An invalid flag or command prints what 2.3 prints. Unlike 2.3 it does not exit with 0, because a
/// script must not take a command that did nothing for a success.
struct EtcdctlApp {
    private let program: String
    /// The whole command line.
    private let line: [CommandWord]

    init(program: String, _ line: [CommandWord]) { (self.program, self.line) = (program, line) }

    /// The flags and arguments of the line; nil if it has no command, or a flag that is invalid.
    var context: EtcdctlContext? {
        let global = GoFlagSet(EtcdctlCommand.globalFlags, parsing: line)
        var (words, commands) = (global.arguments[...], EtcdctlCommand.all)
        while !global.isBroken, let name = words.first?.text,
            let command = commands.first(where: { $0.names.contains(name) })
        {
            guard !command.subcommands.isEmpty else {
                let own = GoFlagSet(command.flags + [.help], parsing: Self.flagsFirst(Array(words)))
                return own.isBroken ? nil : EtcdctlContext(global: global, own: own)
            }
            (words, commands) = (words.dropFirst(), command.subcommands)
        }
        return nil
    }

    /// Whether etcdctl 2 has the command or the group that begins with these words.
    func knows(_ names: [String]) -> Bool {
        guard let name = names.first,
            let command = EtcdctlCommand.all.first(where: { $0.names.contains(name) })
        else { return false }
        guard !command.subcommands.isEmpty, let second = names.dropFirst().first else {
            return true
        }
        return command.subcommands.contains { $0.names.contains(second) }
    }

    func run() async -> Int32 {
        let level = EtcdctlLevel(
            name: "etcdctl", helpName: program, usage: "A simple command line client for etcd.",
            commands: EtcdctlCommand.all, flags: EtcdctlCommand.globalFlags)
        let global = GoFlagSet(level.flags, parsing: line)
        if let (second, first) = global.doubled {
            Console.print("Cannot use two forms of the same flag: \(second) \(first)")
            level.showHelp()
            return 1
        } else if global.isBroken {
            Console.print("Incorrect Usage.\n")
            level.showHelp()
            return incorrectUsage().code
        } else if global.bool("help") {
            level.showHelp()
        } else if global.bool("version") {
            Console.print("etcdctl version \(EtcdctlLevel.version)")
        } else {
            do { try await run(global.arguments, at: level, global) } catch let exit as Exit {
                return exit.code
            } catch is CancellationError {
                return 1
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
        guard let command = level.command(name) else {
            level.showHelp(of: name)
            throw Self.unknownCommand
        }
        if !command.subcommands.isEmpty {
            return try await runGroup(command, Array(words.dropFirst()), global)
        }
        let own = GoFlagSet(command.flags + [.help], parsing: Self.flagsFirst(words))
        if own.isBroken {
            Console.print("Incorrect Usage.\n")
            level.showHelp(of: name)
            throw incorrectUsage()
        } else if let (second, first) = own.doubled {
            Console.print("Cannot use two forms of the same flag: \(second) \(first)\n")
            level.showHelp(of: name)
            throw Exit(1)
        } else if own.bool("help") {
            level.showHelp(of: name)
        } else if let action = command.action {
            try await action(EtcdctlContext(global: global, own: own))
        } else if let topic = own.arguments.first?.text {
            level.showHelp(of: topic)
            if level.command(topic) == nil { throw Self.unknownCommand }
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
            throw Exit(1)
        } else if flags.isBroken {
            Console.print("Incorrect Usage.\n")
            level.showGroupHelp()
            throw Exit(1)
        } else {
            try await run(flags.arguments, at: level, global)
        }
    }

    private static let unknownCommand = Exit(3)

    /// Names the way out if etcdctl 3 would take the line.
    private func incorrectUsage() -> Exit {
        if Etcdctl3App(line).isValid {
            Console.error("This is a command line of etcdctl 3. Set ETCDCTL_API=3 for it.")
        }
        return Exit(1)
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
