internal import Foundation
internal import KVClient

/// Keeps the source and the target of a mirror apart. A mirror onto its own source writes old
/// values over new ones.
enum MirrorEnds {
    /// Returns a client that fails over to the advertised URLs, unless they may lead elsewhere.
    ///
    /// A remote member often advertises `localhost`, where the mirror's other end may listen.
    static func client(like client: KVClient) async throws -> KVClient {
        let advertised = (try? await MemberAccess(client).members)?.flatMap(\.clientURLs)
        var configuration = client.configuration
        configuration.learnsMembers =
            advertised?.contains(where: isLocal) == false
            || advertised?.contains(where: client.endpoints.contains) == true
        return try KVClient(configuration)
    }

    private static func isLocal(_ url: String) -> Bool {
        let host = URL(string: url)?.host ?? ""
        return host.hasPrefix("127.") || ["localhost", "0.0.0.0", "::1", "::"].contains(host)
    }

    /// Throws if both clients reach one cluster.
    static func checkDistinct(source: KVClient, target: KVClient, below directory: String)
        async throws
    {
        let given = source.configuration.endpoints
        if !given.contains(where: target.configuration.endpoints.contains) {
            let (from, to) = (try await source.clusterID(), try await target.clusterID())
            if from != nil, to != nil, from != to { return }
            guard try await shareKeys(source, target, directory) else { return }
        }
        throw CommandError.usage(
            "--from and --endpoints name the same cluster. Set --endpoints to the target.")
    }

    /// Throws if both clients reach the same v3 keys.
    static func checkDistinct(source: KVClient.V3, target: KVClient.V3, below prefix: ByteString)
        async throws
    {
        let ids = Set(try await source.listMembers().map(\.id))
        guard try await target.listMembers().contains(where: { ids.contains($0.id) }) else {
            return
        }
        let key = ByteString("\(prefix)_kvctl-mirror-\(UUID().uuidString)")
        let lease = try await target.grantLease(ttl: .seconds(60)).id
        try await target.put(key, "", lease: lease)
        let isShared = try await source.value(of: key) != nil
        try await target.revokeLease(lease)
        if isShared { throw CommandError.usage("the source and the target are the same cluster") }
    }

    /// Two clusters have one id if they were started with the same flags, or from the same backup.
    /// So this writes a hidden key to the target, and looks for it at the source.
    private static func shareKeys(
        _ source: KVClient, _ target: KVClient, _ directory: String
    ) async throws(KVClientError) -> Bool {
        do throws(KVClientError) { return try await probe("/", source, target) } catch {
            // The users may have rights only below the directory.
            guard error.code == .unauthorized else { throw error }
            return try await probe(directory, source, target)
        }
    }

    private static func probe(
        _ directory: String, _ source: KVClient, _ target: KVClient
    ) async throws(KVClientError) -> Bool {
        let key = "\(directory)/_kvctl-mirror-\(UUID().uuidString)"
        try await target.set(key, to: "", ttl: .seconds(60))
        let isShared = try await source.value(of: key, quorum: true) != nil
        // The TTL removes it otherwise.
        _ = try? await target.delete(key)
        return isShared
    }
}
