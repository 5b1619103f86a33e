/// Implements the program `kvctl` when it is called `etcdctl`. Its syntax, output and exit codes
/// are those of etcdctl 2.3.8, to the byte.
///
/// `EtcdctlApp` parses the command line and finds the command in `EtcdctlCommand.all`. Commands
/// send their requests through `ClusterClient`, which fails over as etcd's Go client does.
package enum EtcdctlCommands {
    /// Whether a program with this path behaves as etcdctl.
    package static func isSelected(byProgram path: String) -> Bool {
        guard let name = path.split(separator: "/").last else { return false }
        return name == "etcdctl" || name.hasPrefix("etcdctl-")
    }

    /// Runs a command line without the program's name, and returns the exit code.
    package static func run(_ words: [CommandWord], program: String) async -> Int32 {
        await EtcdctlApp(program: program).run(words)
    }
}
