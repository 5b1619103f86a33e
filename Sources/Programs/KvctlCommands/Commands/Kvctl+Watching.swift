import ArgumentParser
import DataDirTools
import KVClient

extension Kvctl {
    struct Watch: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print each change of a key or a directory.",
            discussion: """
                After a lost connection, the watch resumes where it stopped, on any member. With \
                --exec each change runs a command, one at a time, with KVCTL_ACTION, KVCTL_KEY, \
                KVCTL_VALUE and KVCTL_INDEX in its environment. KVCTL_VALUE_FILE names a file with \
                the value. KVCTL_VALUE is empty if the value has about 128 KiB or more, or bytes \
                that are not text.
                """)
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: WatchArguments
        @Flag(help: "Exit after the first change.")
        var once = false
        @Option(
            help: ArgumentHelp("Run this for each change, with sh.", valueName: "command"))
        var exec: String?
        @OptionGroup var display: ValueOptions

        func run() async throws {
            try await arguments.follow(
                exec.map { ["/bin/sh", "-c", $0] }, on: connection, isOnce: once,
                display: display.form)
        }
    }

    struct ExecWatch: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            commandName: "exec-watch", abstract: "Run a command for each change of a key.",
            discussion: "Like watch --exec, without a shell: kvctl exec-watch /key -- CMD ARGUMENTS"
        )
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: WatchArguments
        @Argument(parsing: .postTerminator, help: "The command, behind --.")
        var command: [String] = []

        func run() async throws {
            guard !command.isEmpty else {
                throw CommandError.usage(
                    "no command is given: kvctl exec-watch \(key) -- CMD")
            }
            try await arguments.follow(command, on: connection, isOnce: false)
        }
    }
}

/// The key to watch and the index to start from.
struct WatchArguments: ArgumentsWithKey {
    @Argument(help: "The key or the directory.", completion: KeyCompletion.kind)
    var key: String
    @Flag(name: .shortAndLong, help: "Everything below it, too.")
    var recursive = false
    @Option(
        help: ArgumentHelp(
            "Start with the changes after this index or revision.", valueName: "index"))
    var after: UInt64?

    /// - Parameter command: the command to run for each change; nil to print the changes.
    func follow(
        _ command: [String]?, on connection: ConnectionOptions, isOnce: Bool,
        display: ValueDisplay = .bytes
    ) async throws {
        let follower = WatchFollower(command: command, output: connection.output, display: display)
        let client = try connection.client(learnsMembers: true)
        // The watch must not begin later because of the hint.
        let hint = Task { [key] in await connection.hintAtOtherAPI(key) }
        defer { hint.cancel() }
        guard !connection.isV3 else {
            return try await V3Watching(
                client: client.v3, follower: follower, key: ByteString(key), isOnce: isOnce
            )
            .follow(isRecursive: recursive, after: after.map { Int64(clamping: $0) })
        }
        for try await event in client.watch(key, recursive: recursive, after: after) {
            switch event {
            case .missed(let index):
                Console.note(
                    "kvctl: changes up to index \(index) may be missing: the history of the "
                        + "store no longer has them. Read \(key) again.")
            case .change(let change):
                try await follower.handle(WatchFollower.Change(change), json: ChangeOutput(change))
                if isOnce { return }
            }
        }
    }
}
