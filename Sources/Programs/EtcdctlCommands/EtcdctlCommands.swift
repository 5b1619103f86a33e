internal import CommandSupport
internal import Foundation

/// Implements the program `kvctl` when it is called `etcdctl`.
///
///     ETCDCTL_API   commands of
///     2             etcdctl 2.3.8, to the byte
///     3             etcdctl 3.5
///     not set       etcdctl 2.3.8 if it has the command, and etcdctl 3.5 otherwise
///
/// `EtcdctlApp` parses a command line of version 2 and finds the command in `EtcdctlCommand.all`.
/// Its commands send their requests through `ClusterClient`, which fails over as etcd's Go client
/// does. `Etcdctl3App` does the same for version 3, whose commands use `KVClient.V3`.
package enum EtcdctlCommands {
    /// Whether a program with this path behaves as etcdctl.
    package static func isSelected(byProgram path: String) -> Bool {
        guard let name = path.split(separator: "/").last else { return false }
        return name == "etcdctl" || name.hasPrefix("etcdctl-")
    }

    /// Runs a command line without the program's name, and returns the exit code.
    package static func run(_ words: [CommandWord], program: String) async -> Int32 {
        switch ProcessInfo.processInfo.environment["ETCDCTL_API"] ?? "" {
        case "3": return await Etcdctl3App(words).run()
        case "" where isOnlyOfVersion3(words): return await Etcdctl3App(words).run()
        case "", "2": return await EtcdctlApp(program: program, words).run()
        case let version:
            Console.error("unsupported API version: \(version)")
            return 1
        }
    }

    private static func isOnlyOfVersion3(_ words: [CommandWord]) -> Bool {
        let global = GoFlagSet(EtcdctlCommand.globalFlags, parsing: words)
        if !global.isBroken, hasCommand(global.arguments.prefix(2).map(\.text)) { return false }
        let app = Etcdctl3App(words)
        guard let name = app.names.first, app.isKnown else { return false }
        return !hasCommand(app.command?.path ?? [name])
    }

    /// Whether etcdctl 2 has the command that begins with these words.
    private static func hasCommand(_ names: [String]) -> Bool {
        guard let name = names.first,
            let command = EtcdctlCommand.all.first(where: { $0.names.contains(name) })
        else { return false }
        guard !command.subcommands.isEmpty, let second = names.dropFirst().first else {
            return true
        }
        return command.subcommands.contains { $0.names.contains(second) }
    }
}
