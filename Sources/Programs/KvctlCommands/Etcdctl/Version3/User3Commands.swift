import KVClient
import TextFormats
import V3Model

/// The groups `user` and `auth`.
enum User3Commands {
    private static let interactive = GoFlag(
        "interactive", usage: "false reads the password once, from standard input")

    static let all = [
        Etcdctl3Command(
            "user add NAME", "adds a user, whose password may follow the name after a colon",
            flags: [
                interactive, GoFlag("new-user-password", kind: .text(""), usage: "the password"),
                GoFlag(
                    "no-password",
                    usage: "the user is authenticated only by the name in a certificate"),
            ], add),
        Etcdctl3Command("user delete NAME", "deletes a user") { context in
            let name = context.arguments[0].exactText
            try await context.change(
                "auth/user/delete", AuthUserDeleteRequest(name: name), "User \(name) deleted")
        },
        Etcdctl3Command(
            "user get NAME", "prints a user's roles",
            flags: [GoFlag("detail", usage: "prints their permissions")], get),
        Etcdctl3Command("user list", "lists the users") { context in
            let list: AuthUserListResponse = try await context.cluster().read(
                "auth/user/list", EmptyMessage())
            try context.output.show(list) {
                for user in list.users { $0.add(user) }
            } fields: {
                $0.add(list.header, "Users", list.users)
            }
        },
        Etcdctl3Command("user passwd NAME", "changes a user's password", flags: [interactive]) {
            context in
            let name = context.arguments[0].exactText
            let request = AuthUserChangePasswordRequest(
                name: name, password: try newPassword(of: name, context))
            try await context.change("auth/user/changepw", request, "Password updated")
        },
        Etcdctl3Command("user grant-role NAME ROLE", "grants a role to a user") { context in
            let (name, role) = (context.arguments[0].exactText, context.arguments[1].exactText)
            try await context.change(
                "auth/user/grant", AuthUserGrantRoleRequest(user: name, role: role),
                "Role \(role) is granted to user \(name)")
        },
        Etcdctl3Command("user revoke-role NAME ROLE", "revokes a role from a user") { context in
            let (name, role) = (context.arguments[0].exactText, context.arguments[1].exactText)
            try await context.change(
                "auth/user/revoke", AuthUserRevokeRoleRequest(name: name, role: role),
                "Role \(role) is revoked from user \(name)")
        },
        Etcdctl3Command("auth enable", "enables auth, which requires the root user", enable),
        Etcdctl3Command("auth disable", "switches auth off") { context in
            let _: HeaderResponse = try await context.cluster().write(
                "auth/disable", EmptyMessage())
            Console.print("Authentication Disabled")
        },
        Etcdctl3Command("auth status", "prints whether auth is on", status),
    ]

    private static func add(_ context: Etcdctl3Context) async throws {
        let (flags, word) = (context.flags, context.arguments[0].exactText)
        var request = AuthUserAddRequest(
            name: word, options: UserAddOptions(noPassword: flags.bool("no-password")))
        if !flags.bool("no-password") {
            let parts = word.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            if !flags.text("new-user-password").isEmpty {
                request.password = flags.text("new-user-password")
            } else if parts.count > 1 {
                (request.name, request.password) = (String(parts[0]), String(parts[1]))
                if request.name.isEmpty {
                    throw Etcdctl3Error.usage("empty user name is not allowed")
                }
            } else {
                request.password = try newPassword(of: word, context)
            }
        }
        try await context.change("auth/user/add", request, "User \(request.name) created")
    }

    private static func newPassword(of name: String, _ context: Etcdctl3Context) throws -> String {
        let password = Password.askQuietly("Password of \(name): ")
        guard !password.isEmpty else { throw Etcdctl3Error.usage("empty password") }
        guard context.flags.bool("interactive", default: true) else { return password }
        guard Password.askQuietly("Type password of \(name) again for confirmation: ") == password
        else {
            throw Etcdctl3Error.usage("given passwords are different")
        }
        return password
    }

    private static func get(_ context: Etcdctl3Context) async throws {
        let (name, cluster) = (context.arguments[0].exactText, try context.cluster())
        let user: AuthUserGetResponse = try await cluster.read(
            "auth/user/get", AuthUserGetRequest(name: name))
        guard context.flags.bool("detail") else {
            return try context.output.show(user) { lines in
                lines.add("User: \(name)")
                lines.add((["Roles:"] + user.roles).joined(separator: " "))
            } fields: {
                $0.add(user.header, "Roles", user.roles)
            }
        }
        Console.print("User: \(name)")
        for role in user.roles {
            Console.print("")
            try await Role3Commands.show(role, of: cluster, context.output)
        }
    }

    /// Gives the user root its role if that is missing, as etcdctl does.
    private static func enable(_ context: Etcdctl3Context) async throws {
        let cluster = try context.cluster()
        do {
            try await cluster.patiently { try await cluster.client.enableAuth() }
        } catch V3ClientError.refused(let status)
            where status.message == V3Error.rootRoleMissing.message
        {
            if try await !cluster.client.listRoles().contains("root") {
                try await cluster.client.createRole("root")
            }
            try await cluster.client.grant(role: "root", to: "root")
            try await cluster.client.enableAuth()
        }
        try await EtcdctlCommands.reportAuth(enabledFor: .v3, cluster.client.client.configuration)
    }

    private static func status(_ context: Etcdctl3Context) async throws {
        let status: AuthStatusResponse = try await context.cluster().read(
            "auth/status", EmptyMessage())
        try context.output.show(status) { lines in
            lines.add("Authentication Status: \(status.enabled)")
            lines.add("AuthRevision: \(status.authRevision)")
        } fields: { lines in
            lines.add(status.header)
            lines.add("Enabled", status.enabled)
            lines.add("AuthRevision", status.authRevision)
        }
    }
}

extension Etcdctl3Context {
    /// Sends a write whose answer is only a header, and prints `line`.
    func change(_ path: String, _ request: some WireMessage, _ line: String) async throws {
        try output.show(try await cluster().write(path, request), line)
    }
}

extension FieldLines {
    mutating func add(_ header: ResponseHeader, _ name: String, _ list: [String]) {
        add(header)
        add(name, list.map(GoText.quoted).joined(separator: " "))
    }
}
