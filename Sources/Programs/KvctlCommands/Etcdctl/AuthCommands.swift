import KVClient

/// `auth enable` and `auth disable`, and what `user` and `role` have in common.
enum AuthCommands {
    static func turn(_ context: EtcdctlContext, on isOn: Bool) async throws {
        try context.expectNoArguments()
        try await context.authClient().turnAuth(on: isOn, until: context.deadline)
        guard isOn else { return Console.print("Authentication Disabled") }
        try await EtcdctlCommands.reportAuth(enabledFor: .v2, context.surveyConfiguration)
    }

    static func list(_ context: EtcdctlContext, _ kind: ClusterClient.AuthKind) async throws {
        try context.expectNoArguments()
        let client = try await context.authClient()
        for name in try await client.list(kind, until: context.deadline) { Console.print(name) }
    }

    static func remove(_ context: EtcdctlContext, _ kind: ClusterClient.AuthKind) async throws {
        let (client, name) = try await clientAndName(context, kind)
        try await client.auth("DELETE", kind, name, nil, 200, 201, until: context.deadline)
        Console.print("\(kind == .users ? "User" : "Role") \(name) removed")
    }

    static func clientAndName(
        _ context: EtcdctlContext, _ kind: ClusterClient.AuthKind
    ) async throws -> (ClusterClient, String) {
        guard context.arguments.count == 1, let name = context.arguments.first?.text else {
            throw context.fail("Please provide a \(kind == .users ? "username" : "role name")")
        }
        return (try await context.authClient(), name)
    }
}

extension EtcdctlContext {
    func expectNoArguments() throws {
        guard arguments.isEmpty else { throw fail("No arguments accepted") }
    }

    /// etcdctl shows the endpoints once more for these commands.
    func authClient() async throws -> ClusterClient {
        let client = try await client()
        if global.bool("debug") { showEndpoints(client) }
        return client
    }
}
