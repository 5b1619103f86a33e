/// Implements the program `kvctl`, which is etcdctl when it is called by that name.
///
///     Kvctl        the root command, and the exit codes
///     Commands/    the subcommands, by topic
///     KeySpace/    the keys of each API, for the commands that work alike on both
///     V3/          what the commands do in v3
///     Lock/        the locks of `lock`, and the process group of its command
///     Import/      the format of `export`, and `import`
///     Status/      the state of members and cluster
///     Shell/       the interactive shell and its line editor
///     Mirror/      `kvctl mirror`, which copies keys to another cluster and follows their changes
///     Etcdctl/     the two dialects of etcdctl, which share no syntax or output with the above
///     Support/     what all dialects share: streams, prompts, the choice of v2 or v3, and locks
package enum KvctlCommands {
    /// Runs a command line without the program's name, and returns the exit code.
    package static func run(_ words: [String]) async -> Int32 { await Kvctl.run(words) }
}
