import DataDirTools
import KVClient

/// A put or deletion of v3 that takes effect only if its key is as the plan has seen it.
struct GuardedWrite {
    typealias V3 = KVClient.V3

    private let key: ByteString
    /// nil for a deletion.
    private let value: ByteString?
    private let lease: V3.LeaseID?
    /// The revision of the key's last write, or 0 if it does not exist.
    private let seen: Int64

    private var condition: V3.Condition { .modRevision(of: .key(key), .equal, seen) }
    private var change: V3.Operation {
        value.map { .put(key, $0, lease: lease) } ?? .delete(.key(key))
    }

    /// Returns for each write whether it was made.
    static func make(_ writes: [GuardedWrite], _ client: V3) async throws(V3ClientError) -> [Bool] {
        if writes.count == 1 { return [try await writes[0].make(client)] }
        let nested = writes.map { V3.Operation.transaction(if: [$0.condition], then: [$0.change]) }
        return try await client.transaction(then: nested).results.map { result in
            if case .transaction(let own) = result { own.succeeded } else { false }
        }
    }

    private func make(_ client: V3) async throws(V3ClientError) -> Bool {
        do { return try await client.transaction(if: [condition], then: [change]).succeeded } catch
        {
            guard error.status == .requestTooLarge, let value else { throw error }
            return try await putAndCheck(value, client)
        }
    }

    /// A value at the request limit leaves no room for a condition. So the key is read before and
    /// after a plain put, and a write that came in between is put back.
    private func putAndCheck(_ value: ByteString, _ client: V3) async throws(V3ClientError) -> Bool
    {
        let before = try await client.get(V3.Get(.key(key))).keyValues.first
        guard before?.modRevision ?? 0 == seen else { return false }
        let revision = try await client.put(key, value, lease: lease).revision
        let replaced = try await client.get(V3.Get(.key(key), revision: revision - 1)).keyValues
            .first
        guard replaced?.modRevision ?? 0 != seen else { return true }
        let back = GuardedWrite(
            key: key, value: replaced?.value, lease: replaced?.lease, seen: revision)
        _ = try await back.make(client)
        return false
    }
}

extension GuardedWrite {
    /// - Parameter newLease: for a step that revives its key.
    init(_ step: UndoPlan.Step, newLease: V3.LeaseID?) {
        let oldLease = step.old.flatMap { $0.lease == 0 ? nil : V3.LeaseID(rawValue: $0.lease) }
        self.init(
            key: ByteString(step.key), value: step.old?.value.map { ByteString($0) },
            lease: step.action == .revive ? newLease : oldLease,
            seen: Int64(clamping: step.present?.modified ?? 0))
    }
}
