extension EtcdctlCommand {
    static let globalFlags: [GoFlag] = [
        GoFlag("debug", usage: "output cURL commands which can be used to reproduce the request"),
        GoFlag(
            "no-sync", usage: "don't synchronize cluster information before sending request"),
        GoFlag(
            "output", "o", kind: .text("simple"),
            usage: "output response in the given format (`simple`, `extended` or `json`)"),
        GoFlag(
            "discovery-srv", "D", kind: .text(""),
            usage: "domain name to query for SRV records describing cluster endpoints"),
        GoFlag(
            "peers", "C", kind: .text(""),
            usage: "DEPRECATED - \"--endpoints\" should be used instead"),
        GoFlag(
            "endpoint", kind: .text(""),
            usage: "DEPRECATED - \"--endpoints\" should be used instead"),
        GoFlag(
            "endpoints", kind: .text(""),
            usage: "a comma-delimited list of machine addresses in the cluster "
                + "(default: \"http://127.0.0.1:2379,http://127.0.0.1:4001\")"),
        GoFlag(
            "cert-file", kind: .text(""),
            usage: "identify HTTPS client using this SSL certificate file"),
        GoFlag(
            "key-file", kind: .text(""), usage: "identify HTTPS client using this SSL key file"),
        GoFlag(
            "ca-file", kind: .text(""),
            usage: "verify certificates of HTTPS-enabled servers using this CA bundle"),
        GoFlag(
            "username", "u", kind: .text(""),
            usage: "provide username[:password] and prompt if password is not supplied."),
        GoFlag("timeout", kind: .duration("1s"), usage: "connection timeout per request"),
        GoFlag(
            "total-timeout", kind: .duration("5s"),
            usage: "timeout for the command execution (except watch)"),
        .help, .version,
    ]

    private static let ttl = GoFlag("ttl", kind: .number("0"), usage: "key time-to-live")
    private static let sort = GoFlag("sort", usage: "returns result in sorted order")
    private static let quorum = GoFlag(
        "quorum", laterName: "q", usage: "require quorum for get request")
    private static let afterIndex = GoFlag(
        "after-index", kind: .number("0"), usage: "watch after the given index")

    /// All commands, in the order in which the help lists them.
    static let all = files + keys + watches + groups

    private static let files: [EtcdctlCommand] = [
        EtcdctlCommand(
            "backup", usage: "backup an etcd directory", arguments: " ",
            flags: [
                GoFlag("data-dir", kind: .text(""), usage: "Path to the etcd data dir"),
                GoFlag("wal-dir", kind: .text(""), usage: "Path to the etcd wal dir"),
                GoFlag("backup-dir", kind: .text(""), usage: "Path to the backup dir"),
                GoFlag("backup-wal-dir", kind: .text(""), usage: "Path to the backup wal dir"),
            ], action: BackupCommand.run),
        EtcdctlCommand(
            "cluster-health", usage: "check the health of the etcd cluster", arguments: " ",
            flags: [
                GoFlag(
                    "forever", laterName: "f",
                    usage: "forever check the health every 10 second until CTRL+C")
            ], action: HealthCommand.run),
    ]

    private static let groups: [EtcdctlCommand] = [
        EtcdctlCommand(
            "member", usage: "member add, remove and list subcommands", subcommands: members),
        EtcdctlCommand(
            "import", usage: "import a snapshot to a cluster", arguments: " ",
            flags: [
                GoFlag("snap", kind: .text(""), usage: "Path to the valid etcd 0.4.x snapshot."),
                GoFlag("hidden", kind: .list, usage: "Hidden key spaces to import from snapshot"),
                GoFlag(
                    "c", kind: .number("10"),
                    usage: "Number of concurrent clients to import the data"),
            ], action: ImportCommand.run),
        EtcdctlCommand(
            "user", usage: "user add, grant and revoke subcommands", subcommands: users),
        EtcdctlCommand(
            "role", usage: "role add, grant and revoke subcommands", subcommands: roles),
        EtcdctlCommand("auth", usage: "overall auth controls", subcommands: auth),
    ]

    private static let keys: [EtcdctlCommand] = [
        EtcdctlCommand(
            "mk", usage: "make a new key with a given value", arguments: "<key> <value>",
            flags: [
                GoFlag("in-order", usage: "create in-order key under directory <key>"), ttl,
            ], action: KeyCommands.make),
        EtcdctlCommand(
            "mkdir", usage: "make a new directory", arguments: "<key>", flags: [ttl]
        ) { try await KeyCommands.makeDirectory($0, exists: "false") },
        EtcdctlCommand(
            "rm", usage: "remove a key or a directory", arguments: "<key>",
            flags: [
                GoFlag(
                    "dir",
                    usage: "removes the key if it is an empty directory or a key-value pair"),
                GoFlag(
                    "recursive", laterName: "r",
                    usage: "removes the key and all child keys(if it is a directory)"),
                GoFlag("with-value", kind: .text(""), usage: "previous value"),
                GoFlag("with-index", kind: .number("0"), usage: "previous index"),
            ], action: KeyCommands.remove),
        EtcdctlCommand(
            "rmdir", usage: "removes the key if it is an empty directory or a key-value pair",
            arguments: "<key>", action: KeyCommands.removeDirectory),
        EtcdctlCommand(
            "get", usage: "retrieve the value of a key", arguments: "<key>",
            flags: [sort, quorum], action: KeyCommands.get),
        EtcdctlCommand(
            "ls", usage: "retrieve a directory", arguments: "[key]",
            flags: [
                sort,
                GoFlag(
                    "recursive", laterName: "r",
                    usage: "returns all key names recursively for the given path"),
                GoFlag("p", usage: "append slash (/) to directories"), quorum,
            ], action: KeyCommands.list),
        EtcdctlCommand(
            "set", usage: "set the value of a key", arguments: "<key> <value>",
            description: """
                Set sets the value of a key.

                   When <value> begins with '-', <value> is interpreted as a flag.
                   Insert '--' for workaround:

                   $ set -- <key> <value>
                """,
            flags: [
                ttl, GoFlag("swap-with-value", kind: .text(""), usage: "previous value"),
                GoFlag("swap-with-index", kind: .number("0"), usage: "previous index"),
            ], action: KeyCommands.set),
        EtcdctlCommand(
            "setdir", usage: "create a new directory or update an existing directory TTL",
            arguments: "<key>", flags: [ttl]
        ) { try await KeyCommands.makeDirectory($0, exists: nil) },
        EtcdctlCommand(
            "update", usage: "update an existing key with a given value",
            arguments: "<key> <value>", flags: [ttl], action: KeyCommands.update),
        EtcdctlCommand(
            "updatedir", usage: "update an existing directory", arguments: "<key> <value>",
            flags: [ttl]
        ) { try await KeyCommands.makeDirectory($0, exists: "true") },
    ]

    private static let watches: [EtcdctlCommand] = [
        EtcdctlCommand(
            "watch", usage: "watch a key for changes", arguments: "<key>",
            flags: [
                GoFlag("forever", laterName: "f", usage: "forever watch a key until CTRL+C"),
                afterIndex,
                GoFlag(
                    "recursive", laterName: "r",
                    usage: "returns all values for key and child keys"),
            ], action: WatchCommands.watch),
        EtcdctlCommand(
            "exec-watch", usage: "watch a key for changes and exec an executable",
            arguments: "<key> <command> [args...]",
            flags: [
                afterIndex,
                GoFlag(
                    "recursive", laterName: "r",
                    usage: "watch all values for key and child keys"),
            ], action: WatchCommands.execute),
    ]

    private static let members: [EtcdctlCommand] = [
        EtcdctlCommand(
            "list", usage: "enumerate existing cluster members", arguments: " ",
            action: MemberCommands.list),
        EtcdctlCommand(
            "add", usage: "add a new member to the etcd cluster", arguments: "<name> <peerURL>",
            action: MemberCommands.add),
        EtcdctlCommand(
            "remove", usage: "remove an existing member from the etcd cluster",
            arguments: "<memberID>", action: MemberCommands.remove),
        EtcdctlCommand(
            "update", usage: "update an existing member in the etcd cluster",
            arguments: "<memberID> <peerURLs>", action: MemberCommands.update),
    ]

    private static let roleList = GoFlag(
        "roles", kind: .list, usage: "List of roles to grant or revoke")

    private static let users: [EtcdctlCommand] = [
        EtcdctlCommand(
            "add", usage: "add a new user for the etcd cluster", arguments: "<user>",
            action: UserCommands.add),
        EtcdctlCommand(
            "get", usage: "get details for a user", arguments: "<user>",
            action: UserCommands.get),
        EtcdctlCommand(
            "list", usage: "list all current users", arguments: "<user>"
        ) { try await AuthCommands.list($0, .users) },
        EtcdctlCommand(
            "remove", usage: "remove a user for the etcd cluster", arguments: "<user>"
        ) { try await AuthCommands.remove($0, .users) },
        EtcdctlCommand(
            "grant", usage: "grant roles to an etcd user", arguments: "<user>",
            flags: [roleList]
        ) { try await UserCommands.change($0, "grant") },
        EtcdctlCommand(
            "revoke", usage: "revoke roles for an etcd user", arguments: "<user>",
            flags: [roleList]
        ) { try await UserCommands.change($0, "revoke") },
        EtcdctlCommand(
            "passwd", usage: "change password for a user", arguments: "<user>",
            action: UserCommands.changePassword),
    ]

    private static func permissions(
        _ verb: String, _ participle: String, _ only: String
    ) -> [GoFlag] {
        [
            GoFlag("path", kind: .text(""), usage: "Path \(participle) for the role to access"),
            GoFlag("read", usage: "\(verb) read\(only) access"),
            GoFlag("write", usage: "\(verb) write\(only) access"),
            GoFlag("readwrite", laterName: "rw", usage: "\(verb) read-write access"),
        ]
    }

    private static let roles: [EtcdctlCommand] = [
        EtcdctlCommand(
            "add", usage: "add a new role for the etcd cluster", arguments: "<role> ",
            action: RoleCommands.add),
        EtcdctlCommand(
            "get", usage: "get details for a role", arguments: "<role>",
            action: RoleCommands.get),
        EtcdctlCommand("list", usage: "list all roles", arguments: " ") {
            try await AuthCommands.list($0, .roles)
        },
        EtcdctlCommand(
            "remove", usage: "remove a role from the etcd cluster", arguments: "<role>"
        ) { try await AuthCommands.remove($0, .roles) },
        EtcdctlCommand(
            "grant", usage: "grant path matches to an etcd role", arguments: "<role>",
            flags: permissions("Grant", "granted", "-only")
        ) { try await RoleCommands.change($0, "grant") },
        EtcdctlCommand(
            "revoke", usage: "revoke path matches for an etcd role", arguments: "<role>",
            flags: permissions("Revoke", "revoked", "")
        ) { try await RoleCommands.change($0, "revoke") },
    ]

    private static let auth: [EtcdctlCommand] = [
        EtcdctlCommand("enable", usage: "enable auth access controls", arguments: " ") {
            try await AuthCommands.turn($0, on: true)
        },
        EtcdctlCommand("disable", usage: "disable auth access controls", arguments: " ") {
            try await AuthCommands.turn($0, on: false)
        },
    ]
}
