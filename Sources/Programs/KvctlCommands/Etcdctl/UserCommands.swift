import KVClient
import TextFormats

/// `user add`, `get`, `grant`, `revoke` and `passwd`.
enum UserCommands {
    static func add(_ context: EtcdctlContext) async throws {
        let (client, argument) = try await AuthCommands.clientAndName(context, .users)
        let deadline = context.deadline
        let colon = argument.firstIndex(of: ":")
        let name = String(argument[..<(colon ?? argument.endIndex)])
        if (try? await client.user(name, until: deadline)) != nil {
            throw context.fail("User \(name) already exists")
        }
        let password =
            colon.map { String(argument[argument.index(after: $0)...]) }
            ?? Password.ask("New password: ")
        let body = body(name, password: password)
        try await client.auth("PUT", .users, name, body, 200, 201, until: deadline)
        Console.print("User \(name) created")
    }

    static func get(_ context: EtcdctlContext) async throws {
        let (client, name) = try await AuthCommands.clientAndName(context, .users)
        let user = try await client.user(name, until: context.deadline)
        Console.print("User: \(user.user ?? "")")
        Console.print("Roles: \(user.roles.joined(separator: " "))")
    }

    static func changePassword(_ context: EtcdctlContext) async throws {
        let (client, name) = try await AuthCommands.clientAndName(context, .users)
        let deadline = context.deadline
        _ = try await client.user(name, until: deadline)
        let body = body(name, password: Password.ask("New password: "))
        try await client.auth("PUT", .users, name, body, 200, until: deadline)
        Console.print("Password updated")
    }

    private static func body(_ name: String, password: String) -> String {
        let field = password.isEmpty ? "" : ",\"password\":\(JSONText.quoted(password))"
        return "{\"user\":\(JSONText.quoted(name))\(field),\"roles\":null}"
    }

    /// - Parameter way: `grant` or `revoke`.
    static func change(_ context: EtcdctlContext, _ way: String) async throws {
        let roles = context.own.all("roles").map { JSONText.quoted($0.text) }
        guard !roles.isEmpty else {
            throw context.fail("No roles specified; please use `-roles`")
        }
        let deadline = context.deadline
        let (client, name) = try await AuthCommands.clientAndName(context, .users)
        _ = try await client.user(name, until: deadline)
        let list = "[\(roles.joined(separator: ","))]"
        let body = "{\"user\":\(JSONText.quoted(name)),\"roles\":null,\"\(way)\":\(list)}"
        try await client.auth("PUT", .users, name, body, 200, until: deadline)
        Console.print("User \(name) updated")
    }
}
