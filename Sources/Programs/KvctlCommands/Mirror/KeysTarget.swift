internal import KVClient

/// A kvd, or an etcd 2, as the target of a mirror.
struct KeysTarget: MirrorTarget {
    let hasDirectories = true
    let client: KVClient

    init(_ client: KVClient) { self.client = client }

    func contents(of directory: String) async throws(MirrorError) -> [String: MirroredNode] {
        do throws(KVClientError) {
            let root = try await client.tree(directory, quorum: true).node
            return Dictionary(
                root.descendants.map { ($0.key, MirroredNode($0)) }, uniquingKeysWith: { $1 })
        } catch {
            guard error.code != .keyNotFound else { return [:] }
            throw MirrorError(error)
        }
    }

    func put(_ key: String, _ node: MirroredNode) async throws(MirrorError) {
        let ttl = node.ttl.map { Duration.seconds($0) }
        do throws(KVClientError) {
            if let value = node.value {
                try await client.set(key, to: value, ttl: ttl)
            } else {
                try await putDirectory(key, ttl)
            }
        } catch {
            throw MirrorError(error)
        }
    }

    private func putDirectory(_ key: String, _ ttl: Duration?) async throws(KVClientError) {
        do throws(KVClientError) {
            try await client.createDirectory(key, ttl: ttl, replacesKey: true)
        } catch {
            guard error.code == .notAFile else { throw error }
            try await client.updateDirectory(key, ttl: ttl)
        }
    }

    func remove(_ key: String, isDirectory: Bool) async throws(MirrorError) {
        do throws(KVClientError) {
            if isDirectory {
                try await client.deleteDirectory(key, recursive: true)
            } else {
                try await client.delete(key)
            }
        } catch {
            guard error.code != .keyNotFound else { return }
            throw MirrorError(error)
        }
    }

    func renew(_ key: String, _ node: MirroredNode) async throws(MirrorError) {
        guard let ttl = node.ttl else { return }
        let response: KeysResponse
        do throws(KVClientError) {
            response = try await client.refresh(key, ttl: .seconds(ttl))
        } catch {
            throw MirrorError(error)
        }
        // A write below an expired directory makes it again, without its TTL and its other keys.
        guard response.previousNode?.expirationText != nil else {
            throw .obstructed("the directory had expired")
        }
    }
}
