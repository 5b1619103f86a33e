import Models
import Platform
import RaftModel
import V3Model

/// Contenders for one lock, who often give up their `Lock` and repeat it on another member.
///
/// A call that is given up deletes its key, so that it blocks no other contender. That deletion can
/// reach the log late, and must not take the lock from the call that has followed it.
final class LockClients: Workload {
    private unowned let simulator: Simulator
    private unowned let calls: V3Calls
    /// The key of the client that was told that it has the lock, until it begins to release it.
    private var held: KeyValue?
    /// Whether a canceled call has left the queue since the faults ended. The clients go on until
    /// then.
    private var hasLeftQueue = false

    init(_ simulator: Simulator, _ calls: V3Calls) {
        (self.simulator, self.calls) = (simulator, calls)
    }

    var backlog: String? { hasLeftQueue ? nil : "no canceled Lock deletes its key" }

    /// The key that the committed entries make the holder's.
    private var first: KeyValue? {
        let model = simulator.checker.v3.model
        return model.keys(in: .all, at: model.revision).min {
            $0.createRevision < $1.createRevision
        }
    }

    /// Each client has a lease, which outlasts the run.
    func begin() { for lease: Int64 in 1...3 { think(lease) } }

    private func think(_ lease: Int64) {
        guard !hasLeftQueue else { return }
        simulator.onSomePort(milliseconds: 20) { [self] host, port in
            if simulator.checker.v3.model.leases[lease] == nil {
                let grant = LeaseGrantRequest(ttl: 1 << 20, id: lease)
                calls.write(.leaseGrant(grant), on: host) { [self] _ in think(lease) }
            } else if simulator.clientRandom.chance(percent: 40) {
                // The next call finds its key, as it does if the member of the last one has died.
                let put = PutRequest(key: Array("n/\(lease)".utf8), lease: lease)
                calls.write(.txn(Self.txn(if: put.key, createdAt: 0, .put(put))), on: host) {
                    [self] _ in think(lease)
                }
            } else {
                lock(lease, host, port)
            }
        }
    }

    private static func txn(if key: [UInt8], createdAt: Int64, _ then: RequestOp) -> TxnRequest {
        let compare = Compare(target: .create, key: key, operand: .createRevision(createdAt))
        return TxnRequest(compare: [compare], success: [then])
    }

    private func lock(_ lease: Int64, _ host: Host, _ port: SimulatedPort) {
        let request = LockRequest(name: Array("n".utf8), lease: lease)
        let call = port.call("v3lockpb.Lock/Lock", request) { [self] call throws(Violation) in
            guard call.isOK else { return think(lease) }
            guard let key = first, key.lease == lease, held == nil else {
                throw Violation(
                    "a lock has one holder", "\(host.id) gives it to \(lease), who is not first")
            }
            simulator.coverage.count(.lockHeld)
            held = key
            release(key)
        }
        let patience = simulator.clientRandom.pick([5, 100, 100, 300]) * Simulation.millisecond
        simulator.schedule(after: simulator.clientRandom.around(patience), on: host) {
            [weak call] in
            guard let call, call.isOpen else { return }
            host.process?.port?.perform { call.cancel() }
        }
    }

    /// `Unlock` has no condition, so one that has timed out could end the client's next turn.
    private func release(_ key: KeyValue) {
        simulator.onSomePort(milliseconds: 200) { [self] host, _ in
            if held == key { held = nil }
            let name = Array(key.key)
            let deletion = Self.txn(
                if: name, createdAt: key.createRevision, .deleteRange(DeleteRangeRequest(key: name))
            )
            calls.write(.txn(deletion), on: host) { [self] result in
                if case .success? = result { think(key.lease) } else { release(key) }
            }
        }
    }

    func committed(_ entry: Entry) throws(Violation) {
        if let held, first?.createRevision != held.createRevision {
            throw Violation(
                "a lock has one holder", "\(held.lease) has lost it at about entry \(entry.index)")
        }
        // The writes of `V3Calls` have a user.
        guard let request = entry.v3, request.header.username.isEmpty,
            case .txn(let txn) = request.command, case .deleteRange? = txn.success.first
        else { return }
        simulator.coverage.count(.lockQueueLeft)
        hasLeftQueue = simulator.faultsAreOver
    }
}
