import ArgumentParser
import KVClient

extension Kvctl {
    struct AuthGroup: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "auth", abstract: "Enable or disable auth.",
            subcommands: [AuthStatus.self, AuthEnable.self, AuthDisable.self],
            defaultSubcommand: AuthStatus.self)
    }

    struct AuthStatus: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "status", abstract: "Show whether auth is enabled.")
        @OptionGroup var connection: ConnectionOptions

        func run() async throws {
            let isEnabled = try await connection.users().isAuthEnabled()
            if isEnabled { await connection.noteOpenKeysOfOtherAPI() }
            if connection.output == .json { return try JSONOutput.show(["enabled": isEnabled]) }
            Console.print("auth is \(isEnabled ? "on" : "off")")
        }
    }

    struct AuthEnable: ClusterCommand {
        static let configuration = CommandConfiguration(
            commandName: "enable", abstract: "Enable auth. The root user must exist.",
            discussion:
                "Without --api it exits with status 1 if the keys of the other API stay open.")
        @OptionGroup var connection: ConnectionOptions

        func run() async throws {
            var chosen = connection
            try await chosen.chooseAPI(for: .users)
            try await chosen.users().enableAuth()
            if await chosen.noteOpenKeysOfOtherAPI(), !connection.isAPIGiven { throw Exit(1) }
        }
    }

    struct AuthDisable: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "disable", abstract: "Turn auth off.")
        @OptionGroup var connection: ConnectionOptions

        func run() async throws { try await connection.users().disableAuth() }
    }

    struct UserGroup: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "user", abstract: "List, add, remove and change users.",
            subcommands: [
                UserList.self, UserAdd.self, UserRemove.self, UserPassword.self, UserGrant.self,
                UserRevoke.self,
            ], defaultSubcommand: UserList.self)
    }

    struct UserList: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the users and their roles.", aliases: ["get"])
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "Only this one.")
        var name: String?

        func run() async throws {
            let client = try connection.users()
            let users =
                if let name { [try await client.user(name)] } else { try await client.listUsers() }
            if connection.output == .json {
                for user in users {
                    try JSONOutput.show(UserOutput(user: user.name, roles: user.roles))
                }
                return
            }
            var table = Table("USER", "ROLES")
            for user in users { table.add(user.name, user.roles.joined(separator: ",")) }
            table.show()
        }

        private struct UserOutput: Encodable { var user: String; var roles: [String] }
    }

    struct UserAdd: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a user: NAME, or NAME:PASSWORD.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments

        func run() async throws {
            guard let new = try ConnectionOptions.credentials(arguments.name) else { return }
            let client = try connection.users()
            let exists = connection.isV3 ? false : (try? await client.user(new.user)) != nil
            try await client.createUser(new.user, password: Password.nonEmpty(new.password))
            if exists { Console.note("kvctl: the user existed, and its password is replaced") }
        }
    }

    struct UserRemove: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a user.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments

        func run() async throws { try await connection.users().deleteUser(arguments.name) }
    }

    struct UserPassword: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "passwd", abstract: "Change a password. Prompts for the new one.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments

        func run() async throws {
            let client = try connection.users()
            let password = try Password.nonEmpty(Password.askQuietly("New password: "))
            // v2 would create a misspelt user.
            if !connection.isV3 { _ = try await client.user(arguments.name) }
            try await client.setPassword(password, of: arguments.name)
        }
    }

    struct UserGrant: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "grant", abstract: "Grant roles to a user.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments
        @Argument(help: "The roles.")
        var roles: [String]

        func run() async throws { try await connection.users().grant(roles, to: arguments.name) }
    }

    struct UserRevoke: UserCommand {
        static let configuration = CommandConfiguration(
            commandName: "revoke", abstract: "Revoke roles from a user.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: NameArguments
        @Argument(help: "The roles.")
        var roles: [String]

        func run() async throws { try await connection.users().revoke(roles, from: arguments.name) }
    }
}
