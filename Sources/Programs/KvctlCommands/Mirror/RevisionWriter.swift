import KVClient
import Synchronization
import V3Model

/// Writes changes of v3 keys to a mirror's target, in their order, many in one transaction.
struct RevisionWriter: Sendable {
    /// `new` is nil for a deletion.
    typealias Change = (key: ByteString, new: KVClient.V3.KeyValue?)

    let target: KVClient.V3
    let leases: MirroredLeases
    let skipped: SkippedKeys
    let late: LateWrites

    /// Below the limits that etcd has by default.
    private static let operationsMax = 100
    private static let bytesMax = 1 << 20

    func write(_ changes: [Change]) async throws {
        var rest = changes[...]
        while !rest.isEmpty {
            // A transaction may change a key only once.
            var (seen, bytes) = (Set<ByteString>(), 0)
            let part = rest.prefix(Self.operationsMax).prefix { change in
                bytes += change.key.bytes.count + (change.new?.value.bytes.count ?? 0)
                return seen.insert(change.key).inserted
                    && (seen.count == 1 || bytes <= Self.bytesMax)
            }
            try await commit(part)
            rest = rest.dropFirst(part.count)
        }
    }

    private func commit(_ changes: ArraySlice<Change>) async throws {
        var operations: [KVClient.V3.Operation] = []
        for (key, new) in changes {
            // A key whose lease has ended at the source is gone there, or a later change has it.
            var isThere = new != nil
            if let lease = new?.lease { isThere = try await leases.provide(lease) }
            operations.append(
                isThere ? .put(key, new?.value ?? "", lease: new?.lease) : .delete(.key(key)))
        }
        do throws(V3ClientError) { try await target.transaction(then: operations) } catch {
            switch error {
            case .outcomeUnknown, .cancelled: for change in changes { late.expect(change.key) }
            default: break
            }
            // The next copy grants the lease again.
            if error.status == .leaseNotFound {
                throw V3ClientError.unreachable([EndpointFailure("the target", "\(error)")])
            }
            var isTooLarge = error.description.contains("too many operations")
            if case .tooLarge = MirrorError(error, hasWritten: false) { isTooLarge = true }
            guard isTooLarge, let first = changes.first else { throw error }
            guard changes.count > 1 else { return skipped.add(first.key, error.description) }
            try await commit(changes.prefix(changes.count / 2))
            try await commit(changes.dropFirst(changes.count / 2))
        }
    }
}

/// Gives a mirror's target the source's leases, with the same IDs, so that a client which moves
/// there can go on renewing its lease.
final class MirroredLeases: Sendable {
    private let source: KVClient.V3
    private let target: KVClient.V3
    /// When each lease is to be renewed.
    private let dueAt = Mutex<[KVClient.V3.LeaseID: ContinuousClock.Instant]>([:])
    /// Those of them that the target did not have.
    private let granted = Mutex<Set<KVClient.V3.LeaseID>>([])

    init(source: KVClient.V3, target: KVClient.V3) { (self.source, self.target) = (source, target) }

    /// Makes sure that the target has the lease. Returns false if it has ended at the source.
    func provide(_ id: KVClient.V3.LeaseID) async throws -> Bool {
        if dueAt.withLock({ $0[id] != nil }) { return true }
        guard let lease = try await source.lease(id) else { return false }
        do throws(V3ClientError) {
            try await target.renewLease(id)
        } catch {
            guard error.status == .leaseNotFound else { throw error }
            let request = LeaseGrantRequest(ttl: lease.ttl.components.seconds, id: id.rawValue)
            do throws(V3ClientError) {
                let _: LeaseGrantResponse = try await target.write("lease/grant", request)
            } catch {
                // A correction of a late write may have granted it meanwhile.
                guard error.status?.message == V3Error.leaseExists.message else { throw error }
            }
            granted.withLock { _ = $0.insert(id) }
        }
        dueAt.withLock { $0[id] = .now + lease.ttl / 3 }
        return true
    }

    func hasGranted(_ id: KVClient.V3.LeaseID) -> Bool { granted.withLock { $0.contains(id) } }

    /// Renews the leases that the source still has. Returns if one has ended on the target only.
    func keepAlive() async throws {
        while true {
            try await Task.sleep(for: .milliseconds(200))
            let now = ContinuousClock.now
            for id in dueAt.withLock({ $0.filter { $0.value <= now }.keys }) {
                do throws(V3ClientError) {
                    let lease = try await source.lease(id)
                    if lease != nil { try await target.renewLease(id) }
                    if lease == nil { granted.withLock { _ = $0.remove(id) } }
                    dueAt.withLock { $0[id] = lease.map { now + $0.ttl / 3 } }
                } catch {
                    // After other errors the lease is still due.
                    if error.status == .leaseNotFound { return }
                }
            }
        }
    }
}
