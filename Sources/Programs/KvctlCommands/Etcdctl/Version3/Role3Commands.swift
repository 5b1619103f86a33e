internal import V3Model

/// The group `role`.
enum Role3Commands {
    private static let rangeFlags = [Key3Commands.prefix, Key3Commands.fromKey]

    static let all = [
        Etcdctl3Command("role add ROLE", "adds a role") { context in
            let role = context.arguments[0].exactText
            try await context.change(
                "auth/role/add", AuthRoleAddRequest(name: role), "Role \(role) created")
        },
        Etcdctl3Command("role delete ROLE", "deletes a role") { context in
            let role = context.arguments[0].exactText
            try await context.change(
                "auth/role/delete", AuthRoleDeleteRequest(role: role), "Role \(role) deleted")
        },
        Etcdctl3Command("role get ROLE", "prints a role's permissions") { context in
            try await show(context.arguments[0].exactText, of: context.cluster(), context.output)
        },
        Etcdctl3Command("role list", "lists the roles") { context in
            let list: AuthRoleListResponse = try await context.cluster().read(
                "auth/role/list", EmptyMessage())
            try context.output.show(list) {
                for role in list.roles { $0.add(role) }
            } fields: {
                $0.add(list.header, "Roles", list.roles)
            }
        },
        Etcdctl3Command(
            "role grant-permission ROLE ACCESS KEY [END]",
            "lets a role read, write or readwrite keys",
            flags: rangeFlags, grant),
        Etcdctl3Command(
            "role revoke-permission ROLE KEY [END]", "revokes a permission from a role",
            flags: rangeFlags, revoke),
    ]

    /// A permission has no empty key.
    private static func range(_ context: Etcdctl3Context, at position: Int) throws -> KeyRange {
        let range = try Key3Commands.range(context.arguments[position...], context.flags)
        return KeyRange(key: range.key.isEmpty ? [0] : range.key, end: range.end)
    }

    private static func grant(_ context: Etcdctl3Context) async throws {
        let (role, word) = (context.arguments[0].exactText, context.arguments[1].exactText)
        let accesses: [Permission.Access] = [.read, .write, .readWrite]
        guard let access = accesses.first(where: { $0.name == word.uppercased() }) else {
            throw Etcdctl3Error.usage("invalid permission type: \(word)")
        }
        let range = try range(context, at: 2)
        let permission = Permission(permType: access, key: range.key, rangeEnd: range.end)
        try await context.change(
            "auth/role/grant", AuthRoleGrantPermissionRequest(name: role, perm: permission),
            "Role \(role) updated")
    }

    private static func revoke(_ context: Etcdctl3Context) async throws {
        let (role, range) = (context.arguments[0].exactText, try range(context, at: 1))
        let named = text(KeyRange(key: context.arguments[1].bytes, end: range.end))
        try await context.change(
            "auth/role/revoke",
            AuthRoleRevokePermissionRequest(role: role, key: range.key, rangeEnd: range.end),
            "Permission of \(range.isSingleKey ? "key" : "range") \(named) "
                + "is revoked from role \(role)"
        )
    }

    private static func text(_ range: KeyRange) -> String {
        let (key, end) = (CommandWord(bytes: range.key).text, CommandWord(bytes: range.end).text)
        return range.isSingleKey
            ? key : range.isOpenEnded ? "[\(key), <open ended>" : "[\(key), \(end))"
    }

    static func show(_ name: String, of cluster: Etcdctl3Cluster, _ output: Etcdctl3Output)
        async throws
    {
        let role: AuthRoleGetResponse = try await cluster.read(
            "auth/role/get", AuthRoleGetRequest(role: name))
        try output.show(role) { lines in
            lines.add("Role \(name)")
            for (title, excluded) in [("Read", Permission.Access.write), ("Write", .read)] {
                lines.add("KV \(title):")
                for range in role.perm.filter({ $0.permType != excluded }).map(\.range) {
                    let isPrefix = KeyRange(prefix: range.key).end == range.end
                    lines.add(
                        "\t" + text(range)
                            + (isPrefix ? " (prefix \(CommandWord(bytes: range.key).text))" : ""))
                }
            }
        } fields: { lines in
            lines.add(role.header)
            for permission in role.perm {
                lines.add("PermType", " " + permission.permType.name)
                lines.add("Key", quoting: permission.key)
                lines.add("RangeEnd", quoting: permission.rangeEnd)
            }
        }
    }
}
