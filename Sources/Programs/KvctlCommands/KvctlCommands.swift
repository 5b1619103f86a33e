/// Implements the program `kvctl` when it is called by that name.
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
///
/// It shares the transport of `KVClient` with `EtcdctlCommands`, but no syntax or output.
package enum KvctlCommands {
    /// Runs a command line without the program's name, and returns the exit code.
    package static func run(_ words: [String]) async -> Int32 { await Kvctl.run(words) }
}
