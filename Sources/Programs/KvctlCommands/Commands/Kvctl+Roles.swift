internal import ArgumentParser
internal import KVClient

/// The permissions to grant to a role or revoke from it.
struct PatternOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "A key or prefix to read, such as /app/* (repeatable).", valueName: "pattern"))
    var read: [String] = []
    @Option(help: ArgumentHelp("A key or prefix to write (repeatable).", valueName: "pattern"))
    var write: [String] = []

    func validate() throws {
        if read.isEmpty, write.isEmpty { throw ValidationError("Give --read or --write.") }
    }
}

extension Kvctl {
    struct RoleGroup: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "role", abstract: "List, add, remove and change roles.",
            subcommands: [
                RoleList.self, RoleAdd.self, RoleRemove.self, RoleGrant.self, RoleRevoke.self,
            ], defaultSubcommand: RoleList.self)
    }

    struct RoleList: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the roles and their permissions.",
            aliases: ["get"])
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "Only this one.")
        var name: String?

        func run() async throws {
            let client = try connection.users()
            let roles =
                if let name { [try await client.role(name)] } else { try await client.listRoles() }
            if connection.output == .json {
                for role in roles {
                    try JSONOutput.show(
                        RoleOutput(role: role.name, read: role.readable, write: role.writable))
                }
                return
            }
            var table = Table("ROLE", "READ", "WRITE")
            for role in roles {
                table.add(
                    role.name, role.readable.joined(separator: ","),
                    role.writable.joined(separator: ","))
            }
            table.show()
        }

        private struct RoleOutput: Encodable {
            var role: String
            var read: [String]
            var write: [String]
        }
    }

    struct RoleAdd: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a role.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments

        func run() async throws { try await connection.users().createRole(arguments.name) }
    }

    struct RoleRemove: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a role.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments

        func run() async throws { try await connection.users().deleteRole(arguments.name) }
    }

    struct RoleGrant: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "grant", abstract: "Grant permissions to a role.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments
        @OptionGroup var patterns: PatternOptions

        func run() async throws {
            try await connection.users()
                .grant(read: patterns.read, write: patterns.write, to: arguments.name)
        }
    }

    struct RoleRevoke: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "revoke", abstract: "Revoke permissions from a role.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments
        @OptionGroup var patterns: PatternOptions

        func run() async throws {
            try await connection.users()
                .revoke(read: patterns.read, write: patterns.write, from: arguments.name)
        }
    }
}
