internal import ArgumentParser
internal import CommandSupport
internal import KVClient

extension Kvctl {
    struct Watch: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print each change of a key or a directory.",
            discussion: """
                Goes on by itself after a lost connection, from where it was, with any member. \
                With --exec each change runs a command, one after the other, with KVCTL_ACTION, \
                KVCTL_KEY, KVCTL_VALUE and KVCTL_INDEX in its environment.
                """)
        @OptionGroup var watched: WatchArguments
        @Flag(help: "End after the first change.")
        var once = false
        @Option(
            help: ArgumentHelp("Run this for each change, with sh.", valueName: "command"))
        var exec: String?

        func run() async throws {
            try await watched.follow(exec.map { ["/bin/sh", "-c", $0] }, isOnce: once)
        }
    }

    struct ExecWatch: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "exec-watch", abstract: "Run a command for each change of a key.",
            discussion: "As watch --exec, without a shell: kvctl exec-watch /key -- CMD ARGUMENTS")
        @OptionGroup var watched: WatchArguments
        @Argument(parsing: .postTerminator, help: "The command, behind --.")
        var command: [String] = []

        func run() async throws {
            guard !command.isEmpty else {
                throw CommandError.usage(
                    "no command is given: kvctl exec-watch \(watched.key) -- CMD")
            }
            try await watched.follow(command, isOnce: false)
        }
    }
}

/// The key to watch and the index to start from.
struct WatchArguments: ParsableArguments {
    @OptionGroup var connection: ConnectionOptions
    @Argument(help: "The key or the directory.", completion: KeyCompletion.kind)
    var key: String
    @Flag(name: .shortAndLong, help: "Everything below it, too.")
    var recursive = false
    @Option(help: ArgumentHelp("Begin with what changed after this index.", valueName: "index"))
    var after: UInt64?

    /// - Parameter command: the command to run for each change; nil to print the changes.
    func follow(_ command: [String]?, isOnce: Bool) async throws {
        let watch = try connection.client(learnsMembers: true)
            .watch(key, recursive: recursive, after: after)
        try await WatchFollower(command: command, output: connection.output, isOnce: isOnce)
            .follow(watch)
    }
}

/// Prints changes, or runs a command for each.
struct WatchFollower {
    /// Nil to print the changes.
    var command: [String]?
    var output: OutputFormat
    var isOnce: Bool

    func follow(_ watch: KVClient.Watch) async throws {
        for try await event in watch {
            switch event {
            case .missed(let index):
                Console.error(
                    "kvctl: changes up to index \(index) may be missing: the history of the "
                        + "store no longer has them. Read \(watch.key) again.")
            case .change(let change):
                if let command { try await run(command, change) } else { try show(change) }
                if isOnce { return }
            }
        }
    }

    private func run(_ command: [String], _ change: KeysResponse) async throws {
        let child = try ChildProcess.start(
            command,
            adding: [
                ("KVCTL_ACTION", change.action.rawValue), ("KVCTL_KEY", change.node.key),
                ("KVCTL_VALUE", change.node.value ?? ""),
                ("KVCTL_INDEX", "\(change.node.modifiedIndex)"),
            ])
        let status = await child.end()
        if status != 0 {
            Console.error("kvctl: \(change.node.key): the command ended with \(status)")
        }
    }

    private func show(_ change: KeysResponse) throws {
        if output == .json { return try JSONOutput.show(ChangeOutput(change)) }
        var line =
            "\(change.node.modifiedIndex)  \(change.action.rawValue)  \(change.node.displayName)"
        if let value = change.node.value { line += "  \(value)" }
        Console.print(line)
    }
}
