internal import ArgumentParser
internal import KVClient

/// Completes keys by asking the cluster for the directory that is being typed.
enum KeyCompletion {
    static let kind = CompletionKind.custom(complete)

    private static func complete(_ words: [String], _ index: Int, _ prefix: String) -> [String] {
        guard let options = try? ConnectionOptions.parse([]), let client = try? options.client()
        else { return [] }
        return Blocking.wait { await candidates(prefix, client) } ?? []
    }

    /// Returns the completions of `typed`. Directories get a trailing slash.
    static func candidates(_ typed: String, _ client: KVClient) async -> [String] {
        let path = typed.hasPrefix("/") ? typed : "/" + typed
        let directory = path[...(path.lastIndex(of: "/") ?? path.startIndex)]
        guard let listing = try? await client.get(String(directory)) else { return [] }
        return listing.node.children.filter { $0.key.hasPrefix(path) }
            .map { $0.isDirectory ? $0.key + "/" : $0.key }
    }
}
