import KVClient

/// Explains the timeout of a command by a member that has no leader.
enum MissingLeader {
    /// Whether a cluster without a quorum fails in this way.
    static func mayCause(_ error: any Error) -> Bool {
        switch error {
        case KVClientError.unreachable, KVClientError.outcomeUnknown: true
        case V3ClientError.unreachable, V3ClientError.outcomeUnknown: true
        case KVClientError.refused(let status, _): status >= 500
        case KVClientError.etcd(let error): error.code.rawValue / 100 == 3
        default: false
        }
    }

    /// Says so if members answer, and none of them knows a leader.
    static func note(like given: KVClient.Configuration) async {
        var configuration = given
        (configuration.connectTimeout, configuration.answerTimeout) = (.seconds(1), .seconds(1))
        guard let client = try? KVClient(configuration) else { return }
        let answers = await withTaskGroup(of: Bool?.self) { group in
            for endpoint in client.endpoints {
                group.addTask { await knowsLeader(endpoint, client) }
            }
            return await group.reduce(into: Set<Bool?>()) { $0.insert($1) }
        }
        guard answers.contains(false), !answers.contains(true) else { return }
        Console.note(
            "kvctl: there is no leader, and an election needs a quorum of the members. kvctl "
                + "status shows how to fix it.")
    }

    /// nil if the member does not tell.
    private static func knowsLeader(_ endpoint: String, _ client: KVClient) async -> Bool? {
        do { return try await client.status(of: endpoint).knowsLeader } catch {
            guard case .notEtcd = error else { return nil }
            return (try? await client.v3.status(of: endpoint)).map { $0.leader != nil }
        }
    }
}

extension KVClient.Status {
    var knowsLeader: Bool { !leader.isEmpty && !problems.contains { $0.name == "no-leader" } }
}
