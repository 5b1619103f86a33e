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
        let old = leases.withLock { $0[key] }
        var fields: [String: Etcd3API.Field] = ["key": .bytes(key), "value": .bytes(value)]
        if let ttl = node.ttl { fields["lease"] = .text(try await lease(ttl, for: key)) }
        try await api.call("kv/put", fields)
        try await retire(old, of: key, expires: node.ttl != nil)
    }

    func remove(_ key: String, isDirectory: Bool) async throws(MirrorError) {
        let old = leases.withLock { $0.removeValue(forKey: key) }
        if isDirectory { try await api.call("kv/deleterange", Self.range(below: key)) }
        try await api.call("kv/deleterange", ["key": .bytes(key)])
        try await retire(old, of: key, expires: false)
    }

    func renew(_ key: String, _ node: MirroredNode) async throws(MirrorError) {
        guard let ttl = node.ttl, node.value != nil else { return }
        let old = leases.withLock { $0[key] }
        if let old, ttl <= old.ttl {
            return try await api.call("lease/keepalive", ["ID": .text(old.id)])
        }
        let new = try await lease(ttl, for: key)
        // Keep the target's value, which may be newer than the one read with the TTL.
        try await api.call(
            "kv/put", ["key": .bytes(key), "lease": .text(new), "ignore_value": .flag(true)])
        try await retire(old, of: key, expires: true)
    }

    private func lease(_ ttl: Int64, for key: String) async throws(MirrorError) -> String {
        struct Answer: Decodable { var ID: String }
        let answer = try await api.call("lease/grant", ["TTL": .text("\(ttl)")], Answer.self)
        leases.withLock { $0[key] = Lease(id: answer.ID, ttl: ttl) }
        return answer.ID
    }

    /// Revokes a lease that its key no longer uses.
    private func retire(_ lease: Lease?, of key: String, expires: Bool) async throws(MirrorError) {
        if !expires { leases.withLock { $0[key] = nil } }
        guard let lease else { return }
        // The lease may have expired already.
        do throws(MirrorError) {
            try await api.call("lease/revoke", ["ID": .text(lease.id)])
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
