internal import KVClient

/// A kvd, or an etcd 2, as the target of a mirror.
struct KeysTarget: MirrorTarget {
    let hasDirectories = true
    let client: KVClient

    init(_ client: KVClient) { self.client = client }

    func contents(of directory: ByteString) async throws(MirrorError) -> [ByteString: MirroredNode]
    {
        do throws(KVClientError) {
            let root = try await client.tree(directory.description, quorum: true).node
            return Dictionary(
                ([root] + root.descendants).map { (ByteString($0.key), MirroredNode($0)) },
                uniquingKeysWith: { $1 })
        } catch {
            guard error.code != .keyNotFound else { return [:] }
            throw MirrorError(error)
        }
    }

    func put(_ key: ByteString, _ node: MirroredNode) async throws(MirrorError) {
        do { try await V2KeySpace(client: client).write(key, node.value, ttl: node.ttl) } catch {
            throw (error as? KVClientError).map(MirrorError.init) ?? .refused("\(error)")
        }
    }

    func remove(_ key: ByteString, isDirectory: Bool) async throws(MirrorError) {
        do throws(KVClientError) {
            if isDirectory {
                try await client.deleteDirectory(key.description, recursive: true)
            } else {
                try await client.delete(key.description)
            }
        } catch {
            guard error.code != .keyNotFound else { return }
            throw MirrorError(error)
        }
    }

    func forget(_ key: ByteString) {}

    func renew(_ key: ByteString, _ node: MirroredNode) async throws(MirrorError) {
        guard let ttl = node.ttl else { return }
        let response: KeysResponse
        do throws(KVClientError) {
            response = try await client.refresh(key.description, ttl: .seconds(ttl))
        } catch {
            throw MirrorError(error)
        }
        // A write below an expired directory makes it again, without its TTL and its other keys.
        guard response.previousNode?.expirationText != nil else {
            throw .obstructed("the directory had expired")
        }
    }
}
