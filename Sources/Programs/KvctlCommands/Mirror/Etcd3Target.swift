internal import Foundation
internal import KVClient
internal import Synchronization

/// An etcd 3 as the target of a mirror, by its JSON API. TTLs become leases, one for each key.
///
/// etcd 3 has no directories. A directory exists only as a prefix of its keys, so empty ones are
/// not mirrored.
final class Etcd3Target: MirrorTarget {
    private struct Lease { var id: String; var ttl: Int64 }

    let hasDirectories = false
    private let api: Etcd3API
    private let leases = Mutex<[String: Lease]>([:])

    init(_ api: Etcd3API) { self.api = api }

    func contents(of directory: String) async throws(MirrorError) -> [String: MirroredNode] {
        struct Answer: Decodable {
            struct KV: Decodable { var key: Data; var value: Data?; var lease: String? }
            var kvs: [KV]?
        }
        let answer = try await api.call("kv/range", Self.range(below: directory), Answer.self)
        var nodes: [String: MirroredNode] = [:]
        for kv in answer.kvs ?? [] {
            let key = String(decoding: kv.key, as: UTF8.self)
            // The lease belongs to an earlier run. Its remaining time does not matter, because the
            // key gets a new lease.
            nodes[key] = MirroredNode(
                value: String(decoding: kv.value ?? Data(), as: UTF8.self),
                ttl: kv.lease == nil ? nil : 0)
        }
        return nodes
    }

    func put(_ key: String, _ node: MirroredNode) async throws(MirrorError) {
        guard let value = node.value else { return }
        try await put(key, ["value": .bytes(value)], ttl: node.ttl)
    }

    func remove(_ key: String, isDirectory: Bool) async throws(MirrorError) {
        if isDirectory { try await api.call("kv/deleterange", Self.range(below: key)) }
        try await api.call("kv/deleterange", ["key": .bytes(key)])
        try await replaceLease(of: key, by: nil)
    }

    func renew(_ key: String, _ node: MirroredNode) async throws(MirrorError) {
        guard let ttl = node.ttl, node.value != nil else { return }
        if let old = leases.withLock({ $0[key] }), ttl <= old.ttl {
            return try await keepAlive(old)
        }
        // Keep the target's value, which may be newer than the one read with the TTL.
        try await put(key, ["ignore_value": .flag(true)], ttl: ttl)
    }

    private func put(
        _ key: String, _ fields: [String: Etcd3API.Field], ttl: Int64?
    ) async throws(MirrorError) {
        var fields = fields
        fields["key"] = .bytes(key)
        var lease: Lease?
        if let ttl { lease = try await grant(ttl) }
        fields["lease"] = lease.map { .text($0.id) }
        do throws(MirrorError) { try await api.call("kv/put", fields) } catch {
            // The new lease has expired before the put arrived.
            guard error.description.contains("requested lease not found") else { throw error }
            throw .unavailable(error.description)
        }
        // Only a lease that the key has may be kept alive.
        try await replaceLease(of: key, by: lease)
    }

    private func grant(_ ttl: Int64) async throws(MirrorError) -> Lease {
        struct Answer: Decodable { var ID: String }
        let answer = try await api.call("lease/grant", ["TTL": .text("\(ttl)")], Answer.self)
        return Lease(id: answer.ID, ttl: ttl)
    }

    /// etcd reports an expired lease as a success with the TTL 0, which its JSON omits.
    private func keepAlive(_ lease: Lease) async throws(MirrorError) {
        struct Answer: Decodable {
            struct Result: Decodable { var TTL: String? }
            var result: Result?
        }
        let answer = try await api.call("lease/keepalive", ["ID": .text(lease.id)], Answer.self)
        guard let ttl = answer.result?.TTL.flatMap({ Int64($0) }), ttl > 0 else {
            throw .obstructed("the lease has expired")
        }
    }

    /// Revokes the lease that the key no longer uses.
    private func replaceLease(of key: String, by new: Lease?) async throws(MirrorError) {
        let old = leases.withLock { leases in
            defer { leases[key] = new }
            return leases[key]
        }
        guard let old else { return }
        // The lease may have expired already.
        do throws(MirrorError) {
            try await api.call("lease/revoke", ["ID": .text(old.id)])
        } catch {
            if case .unavailable = error { throw error }
        }
    }

    /// Returns the range of all keys below a directory. It ends at `0`, the byte after `/`.
    private static func range(below directory: String) -> [String: Etcd3API.Field] {
        var path = directory
        while path.hasSuffix("/") { path.removeLast() }
        return ["key": .bytes("\(path)/"), "range_end": .bytes("\(path)0")]
    }
}
