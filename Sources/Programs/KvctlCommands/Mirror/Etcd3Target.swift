internal import KVClient
internal import Synchronization

/// The v3 keys of an etcd 3 or a kvd as the target of v2 keys. TTLs become leases, one for each
/// key.
///
/// v3 has no directories. A directory exists only as a prefix of its keys, so empty ones are not
/// mirrored.
final class Etcd3Target: MirrorTarget {
    let hasDirectories = false
    private let v3: KVClient.V3
    private let leases = Mutex<[ByteString: KVClient.V3.Lease]>([:])
    private let hasWritten = Atomic(false)

    /// Asks for the version, because etcd 3.3 serves the API under another path.
    init(_ client: KVClient) async throws {
        var configuration = client.configuration
        configuration.v3Path = "/v3beta/"
        let isOld = try await client.version().server.hasPrefix("3.3.")
        v3 = isOld ? try KVClient(configuration).v3 : client.v3
    }

    func contents(of directory: ByteString) async throws(MirrorError) -> [ByteString: MirroredNode]
    {
        try await call { () throws(V3ClientError) in
            var nodes: [ByteString: MirroredNode] = [:]
            func add(_ keys: KVClient.V3.Keys) async throws(V3ClientError) {
                for try await page in v3.pages(of: keys, size: 500) {
                    // The lease belongs to an earlier run. Its remaining time does not matter,
                    // because the key gets a new lease.
                    for kv in page.keyValues {
                        nodes[kv.key] = MirroredNode(
                            value: kv.value, ttl: kv.lease == nil ? nil : 0)
                    }
                }
            }
            try await add(.prefix(directory.asDirectory))
            do throws(V3ClientError) { try await add(.key(directory)) } catch {
                // The user may have rights only below the directory.
                guard error.status == .permissionDenied else { throw error }
            }
            return nodes
        }
    }

    func put(_ key: ByteString, _ node: MirroredNode) async throws(MirrorError) {
        guard let value = node.value else { return }
        try await put(key, value, ttl: node.ttl)
    }

    func remove(_ key: ByteString, isDirectory: Bool) async throws(MirrorError) {
        try await call { () throws(V3ClientError) in
            if isDirectory { try await v3.delete(.prefix(key.asDirectory)) }
            _ = try await v3.delete(.key(key))
        }
        await replaceLease(of: key, by: nil)
    }

    func forget(_ key: ByteString) { leases.withLock { $0[key] = nil } }

    func renew(_ key: ByteString, _ node: MirroredNode) async throws(MirrorError) {
        guard let ttl = node.ttl, node.value != nil else { return }
        if let old = leases.withLock({ $0[key] }), .seconds(ttl) <= old.ttl {
            return try await call { () throws(V3ClientError) in _ = try await v3.renewLease(old.id)
            }
        }
        // Keep the target's value, which may be newer than the one read with the TTL.
        try await put(key, nil, ttl: ttl)
    }

    private func put(_ key: ByteString, _ value: ByteString?, ttl: Int64?) async throws(MirrorError)
    {
        var lease: KVClient.V3.Lease?
        do throws(V3ClientError) {
            if let ttl { lease = try await v3.grantLease(ttl: .seconds(ttl)) }
            try await v3.put(KVClient.V3.Put(key, value, lease: lease?.id))
        } catch {
            // The new lease has expired before the put arrived.
            throw error.status == .leaseNotFound ? .unavailable(error.description) : failure(error)
        }
        hasWritten.store(true, ordering: .relaxed)
        // Only a lease that the key has may be kept alive.
        await replaceLease(of: key, by: lease)
    }

    /// Revokes the lease that the key no longer uses.
    private func replaceLease(of key: ByteString, by new: KVClient.V3.Lease?) async {
        let old = leases.withLock { leases in
            defer { leases[key] = new }
            return leases[key]
        }
        // The lease may have expired already, and does so otherwise.
        if let old { try? await v3.revokeLease(old.id) }
    }

    private func call<Value>(
        _ body: () async throws(V3ClientError) -> Value
    ) async throws(MirrorError) -> Value {
        do { return try await body() } catch { throw failure(error) }
    }

    private func failure(_ error: V3ClientError) -> MirrorError {
        MirrorError(error, hasWritten: hasWritten.load(ordering: .relaxed))
    }
}
