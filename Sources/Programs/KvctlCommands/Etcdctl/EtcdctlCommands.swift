import KVClient

/// Implements the program `kvctl` when it is called `etcdctl`.
///
///     ETCDCTL_API   commands of
///     2             etcdctl 2.3.8, to the byte
///     3             etcdctl 3.5
///     not set       the version that `DialectChoice` finds for the line and the cluster
///
/// `EtcdctlApp` parses a command line of version 2 and finds the command in `EtcdctlCommand.all`.
/// Its commands send their requests through `ClusterClient`, which fails over as etcd's Go client
/// does. `Etcdctl3App` does the same for version 3, whose commands use `KVClient.V3`.
enum EtcdctlCommands {
    /// Runs a command line without the program's name, and returns the exit code.
    static func run(_ words: [CommandWord], program: String) async -> Int32 {
        switch givenVersion {
        case nil: return await DialectChoice(program: program, words).run()
        case "2": return await EtcdctlApp(program: program, words).run()
        case "3": return await Etcdctl3App(words).run()
        case let version?:
            Console.error("unsupported API version: \(version)")
            return 1
        }
    }

    private static var givenVersion: String? { Environment.value(of: "ETCDCTL_API") }

    /// Ends `auth enable`. It fails if the other API has open keys, unless the user has chosen the
    /// API and so knows that there are two.
    static func reportAuth(enabledFor api: APIVersion, _ configuration: KVClient.Configuration?)
        async throws
    {
        if let configuration,
            await OpenKeys.note(
                beside: api, like: configuration, as: "etcdctl", option: DialectChoice.option),
            givenVersion == nil
        {
            throw Exit(1)
        }
        Console.print("Authentication Enabled")
    }
}
