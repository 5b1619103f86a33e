import ArgumentParser
import KVClient
import ServerSettings

/// The root command when the program is invoked as `kvctl`.
struct Kvctl: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kvctl",
        abstract: "Read, write, watch and administer kvd and etcd.",
        discussion: """
            The v2 and the v3 API have separate keys and users. Without --api, a command uses v3 \
            if that has data and v2 has no keys, and v2 otherwise.

            Without a command on a terminal it starts a shell. Invoked as etcdctl, it accepts the \
            commands of etcdctl 3.5 and 2.3.8.

            Exit codes: 0 success; 1 failure; 2 usage error.
            """,
        version: "kvctl \(ProductVersion.own)",
        groupedSubcommands: [
            CommandGroup(
                name: "Keys",
                subcommands: [
                    Get.self, List.self, Tree.self, Find.self, Set.self, Make.self, Update.self,
                    Edit.self,
                    Remove.self, Watch.self, ExecWatch.self, Lock.self,
                ]),
            CommandGroup(name: "History", subcommands: [History.self, Undo.self]),
            CommandGroup(
                name: "Directories",
                subcommands: [
                    MakeDirectory.self, SetDirectory.self, UpdateDirectory.self,
                    RemoveDirectory.self,
                ]),
            CommandGroup(
                name: "Copies",
                subcommands: [
                    Export.self, Import.self, Mirror.self, Backup.self, Restore.self,
                ]),
            CommandGroup(
                name: "Cluster",
                subcommands: [
                    StatusCommand.self, Top.self, Ping.self, MemberGroup.self, ClusterGroup.self,
                    UserGroup.self,
                    RoleGroup.self, AuthGroup.self, Check.self, Recover.self,
                ]),
            CommandGroup(name: "Help", subcommands: [Completion.self, Manual.self]),
        ])

    static let commandNames =
        ["help"]
        + configuration.subcommands.flatMap { [$0._commandName] + $0.configuration.aliases }

    /// Moves options for the connection behind the command. Users of etcdctl write them before it.
    static func commandFirst(_ words: [String]) -> [String] {
        let start = words.indices.first {
            commandNames.contains(words[$0])
                && ($0 == 0 || (try? ConnectionOptions.parse(Array(words[..<$0]))) != nil)
        }
        guard let start, start > 0 else { return words }
        let isGroup = configuration.subcommands.contains {
            $0._commandName == words[start] && !$0.configuration.subcommands.isEmpty
        }
        let hasSecond = isGroup && words.dropFirst(start + 1).first?.hasPrefix("-") == false
        let command = words[start...].prefix(hasSecond ? 2 : 1)
        return [command, words[..<start], words[command.endIndex...]].flatMap(\.self)
    }

    /// Runs one command line, and returns the exit code.
    ///
    /// Runs on the main actor, because completions block their thread while they wait for a task.
    @MainActor static func run(_ words: [String]) async -> Int32 {
        do {
            if Console.isTerminal, let connection = try? ConnectionOptions.parse(words) {
                var shell = try Shell(connection)
                return await shell.run()
            }
            if words.count == 3, words[0] == BashCompletion.request {
                return await BashCompletion.answer(line: words[1], word: words[2])
            }
            if let name = words.first, !name.hasPrefix("-"), !commandNames.contains(name) {
                throw CommandError.usage("there is no command \(name). See kvctl --help")
            }
            var command = try parseAsRoot(commandFirst(words))
            if var command = command as? any ClusterCommand {
                try await command.runOnCluster()
            } else if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
            return 0
        } catch let exit as Exit {
            return exit.code
        } catch let error where error is KVClientError || error is V3ClientError {
            Console.note("kvctl: \(error)")
            return 1
        } catch let error as CommandError {
            Console.note("kvctl: \(error)")
            return error.isUsage ? 2 : 1
        } catch {
            let code = exitCode(for: error)
            var message = fullMessage(for: error)
                .replacing(ConnectionOptions.usage, with: "[options]")
                .replacing(/\[?<options>\]?/, with: "[options]")
            guard code != .success else {
                Console.print(message)
                return 0
            }
            if message.hasPrefix("Error: ") { message = "kvctl: " + message.dropFirst(7) }
            Console.error(message)
            // The parser's own status for wrong usage is sysexits' 64.
            return code == .validationFailure ? 2 : 1
        }
    }
}

/// A command's error, with advice on how to fix it.
struct CommandError: Error, Equatable, CustomStringConvertible {
    var description: String
    var isUsage = false

    init(_ description: String) { self.description = description }

    static func usage(_ description: String) -> CommandError {
        var failure = CommandError(description)
        failure.isUsage = true
        return failure
    }
}
