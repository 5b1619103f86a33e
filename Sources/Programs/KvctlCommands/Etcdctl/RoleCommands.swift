import KVClient
import TextFormats

/// `role add`, `get`, `grant` and `revoke`.
enum RoleCommands {
    static func add(_ context: EtcdctlContext) async throws {
        let (client, name) = try await AuthCommands.clientAndName(context, .roles)
        let deadline = context.deadline
        if (try? await client.role(name, until: deadline)) != nil {
            throw context.fail("Role \(name) already exists")
        }
        try await client.auth("PUT", .roles, name, body(name) + "}", 200, 201, until: deadline)
        Console.print("Role \(name) created")
    }

    private static func body(_ name: String) -> String {
        "{\"role\":\(JSONText.quoted(name)),\"permissions\":{\"kv\":{\"read\":null,\"write\":null}}"
    }

    static func get(_ context: EtcdctlContext) async throws {
        let (client, name) = try await AuthCommands.clientAndName(context, .roles)
        let role = try await client.role(name, until: context.deadline)
        var lines = ["Role: \(role.role ?? "")", "KV Read:"]
        lines += (role.permissions?.kv?.read ?? []).map { "\t\($0)" }
        lines.append("KV Write:")
        lines += (role.permissions?.kv?.write ?? []).map { "\t\($0)" }
        Console.print(lines.joined(separator: "\n"))
    }

    /// - Parameter way: `grant` or `revoke`.
    static func change(_ context: EtcdctlContext, _ way: String) async throws {
        let path = context.own.bytes("path")
        guard !path.isEmpty else {
            throw context.fail("No path specified; please use `-path`")
        }
        let canonical = PercentEncoding.canonicalPath(path)
        guard canonical == path else {
            let text = String(decoding: canonical, as: UTF8.self)
            throw context.fail("Not canonical path; please use `-path=\(text)`")
        }
        let (reads, writes) = (context.own.bool("read"), context.own.bool("write"))
        guard [reads, writes, context.own.bool("readwrite")].count(where: \.self) == 1 else {
            throw context.fail("Please specify exactly one of -read, -write or -readwrite")
        }
        let (client, name) = try await AuthCommands.clientAndName(context, .roles)
        let deadline = context.deadline
        let before = try await client.role(name, until: deadline)

        let pattern = "[\(JSONText.quoted(String(decoding: path, as: UTF8.self)))]"
        let (read, write) = (writes ? "null" : pattern, reads ? "null" : pattern)
        let body = body(name) + ",\"\(way)\":{\"kv\":{\"read\":\(read),\"write\":\(write)}}}"
        let answer = try await client.auth("PUT", .roles, name, body, 200, until: deadline)
        if try client.decode(ClusterClient.RoleBody.self, answer) == before {
            let word = way == "grant" ? "granted" : "revoked"
            Console.print("Role unchanged; already \(word)", terminator: "")
        }
        Console.print("Role \(name) updated")
    }
}
