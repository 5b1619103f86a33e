import GRPCServer
import NIOCore
import StateMachine
import V3Model
import V3Store

/// The differences between `Lock` and `Campaign`.
protocol ContenderRequest: WireMessage {
    associatedtype Response: WireMessage

    var name: [UInt8] { get }
    var lease: Int64 { get set }
    /// The value that the key must have; nil if any will do.
    var proclaimed: [UInt8]? { get }
    /// The error if the key is deleted before its turn.
    static var lost: V3Error { get }

    func response(header: ResponseHeader, key: [UInt8], createdAt: Int64) -> Response
}

extension LockRequest: ContenderRequest {
    var proclaimed: [UInt8]? { nil }
    static var lost: V3Error { .lockSessionExpired }

    func response(header: ResponseHeader, key: [UInt8], createdAt: Int64) -> LockResponse {
        LockResponse(header: header, key: key)
    }
}

extension CampaignRequest: ContenderRequest {
    var proclaimed: [UInt8]? { value }
    static var lost: V3Error { .notElected }

    func response(header: ResponseHeader, key: [UInt8], createdAt: Int64) -> CampaignResponse {
        CampaignResponse(
            header: header, leader: LeaderKey(name: name, key: key, rev: createdAt, lease: lease))
    }
}

/// One call of `Lock` or `Campaign`.
///
///     grant a lease, if it has none ─▶ create its key ─▶ is an older key left? ─no─▶ respond
///                                                          ▲           │ yes
///                                                          └── wait for the deletion of the
///                                                              youngest of them
///
/// So a release wakes one contender.
///
/// A call that its client gives up deletes its key. That deletion can reach the log late, when a
/// retry with the same lease waits or holds the lock. So it requires that the key's last write is
/// its own, and a call writes the key again if the last write is another call's.
final class Contender<Request: ContenderRequest>: ServerStream, WatchReceiver {
    /// The TTL in seconds of the lease for a request without one, as in etcd.
    private static var defaultTTL: Int64 { 60 }
    /// A refused deletion is repeated once a second.
    private static var deletionAttemptsMax: Int { 60 }

    let backlog = Backlog()
    private let call: any Call
    private let v3: V3Loop
    private let hub: WatchHub
    private let holders: RecentHolders
    private var request = Request()
    private var caller = Caller()
    /// The create revision of the key while it stands in the queue.
    private var createdAt: Int64?
    /// This call's last write of the key.
    private var modifiedAt: Int64 = 0
    /// The key's last change, as far as this call knows.
    private var seenAt: Int64 = 0
    /// Whether another call has written the key since.
    private var isInherited = false
    private var hasWaited = false
    private var isStopped = false
    private var watchers: [Watcher] = []

    init(_ call: any Call, _ v3: V3Loop, _ hub: WatchHub, _ holders: RecentHolders) {
        (self.call, self.v3, self.hub, self.holders) = (call, v3, hub, holders)
    }

    private var queue: LockQueue { LockQueue(name: request.name) }
    private var key: [UInt8] { queue.key(of: request.lease) }

    // MARK: - The call

    func start(_ request: Request, by caller: Caller) throws(V3Error) {
        (self.request, self.caller) = (request, caller)
        do { try v3.outline.users.authorize(reading: queue.range, by: caller) } catch {
            throw error.ofLockService
        }
        call.mayCommit = true
        guard request.lease == 0 else { return enqueue() }
        self.request.lease = .random(in: 1 ... .max)
        let grant = LeaseGrantRequest(ttl: Self.defaultTTL, id: self.request.lease)
        v3.submit(.leaseGrant(grant), by: caller, for: call) { [self] result in
            if case .failure(let error) = result { return call.finish(error.ofLockService) }
            if call.isOpen { enqueue() }
        }
    }

    func becameWritable() {}

    /// The key keeps its place, because the client repeats the call on another member.
    func willStop() { isStopped = true }

    func ended() {
        stopWatching()
        guard createdAt.take() != nil, !isStopped else { return }
        let deletion = TxnRequest(
            compare: [Compare(target: .mod, key: key, operand: .modRevision(modifiedAt))],
            success: [.deleteRange(DeleteRangeRequest(key: key))])
        submit(deletion, attemptsLeft: Self.deletionAttemptsMax)
    }

    /// A key that stays would get the lock, and its client would not know.
    private func submit(_ deletion: TxnRequest, attemptsLeft: Int) {
        v3.submit(checking: deletion, by: caller.afterWaiting, for: nil) { [self] result in
            guard case .failure(let error) = result, error.isPassing, attemptsLeft > 1 else {
                return
            }
            v3.schedule(in: .seconds(1)) { self.submit(deletion, attemptsLeft: attemptsLeft - 1) }
        }
    }

    // MARK: - Steps

    private func enqueue() {
        let put = PutRequest(key: key, value: request.proclaimed ?? [], lease: request.lease)
        var txn = TxnRequest(if: key, createdAt: 0, then: .put(put))
        txn.failure = [.range(RangeRequest(key: key, keysOnly: true))]
        if let value = request.proclaimed {
            let differs = Compare(
                result: .notEqual, target: .value, key: key, operand: .value(value))
            txn.failure.append(.txn(TxnRequest(compare: [differs], success: [.put(put)])))
        }
        v3.submit(checking: txn, by: caller, for: call) { [self] result in
            switch result {
            case .failure(let error): call.finish(error.ofLockService)
            case .success(let response): didEnqueue(response)
            }
        }
    }

    private func didEnqueue(_ response: TxnResponse) {
        call.mayCommit = false
        var revision = response.header.revision
        (modifiedAt, isInherited) = (revision, false)
        if case .range(let existing) = response.responses.first, let kv = existing.kvs.first {
            revision = kv.createRevision
            isInherited = true
            if case .txn(let update) = response.responses.last { isInherited = !update.succeeded }
        }
        // An earlier call may hold the lock with this key. Only a key that waits may be deleted.
        if response.succeeded { createdAt = revision }
        guard call.isOpen else { return ended() }
        look(from: revision)
    }

    /// Any version with the key will do: no older key can appear later.
    private func look(from revision: Int64) {
        guard let view = v3.keys(for: call) else { return }
        guard let kv = view.find(key), kv.createRevision == revision else {
            // The call that wrote the key has deleted it since.
            return isInherited && !hasWaited && call.isOpen ? enqueue() : finishLost()
        }
        seenAt = kv.modRevision
        queue.findLast(before: revision, in: view, for: call, on: v3) { [self] older in
            guard let older else {
                // Two calls that both wait would take the key from each other without end.
                if seenAt != modifiedAt { isInherited = true }
                return respond(createdAt: revision, at: view.revision)
            }
            guard !isInherited else { return claim(createdAt: revision) }
            (createdAt, hasWaited) = (revision, true)
            watchers = [Array(older.key), key].map {
                let filter = EventFilter(span: KeySpan(key: $0), wantsPuts: false)
                return Watcher(filter, from: view.revision + 1, for: self)
            }
            watchers.forEach(hub.add)
        }
    }

    /// After a wait this member may be behind, and the key's lease may have ended meanwhile.
    private func respond(createdAt revision: Int64, at storeRevision: Int64) {
        guard !isInherited || holders.contains(revision) else { return claim(createdAt: revision) }
        guard !hasWaited else {
            return v3.read(isSerializable: false, for: call) { [self] view in
                guard view.keys.find(key)?.createRevision == revision else { return finishLost() }
                do throws(V3Error) {
                    try view.users.authorize(reading: queue.range, by: caller.afterWaiting)
                } catch {
                    // The key would hold the lock, and its user may not delete it.
                    caller = .member
                    return call.finish(error.ofLockService)
                }
                hasWaited = false
                respond(createdAt: revision, at: view.keys.revision)
            }
        }
        createdAt = nil
        holders.insert(revision)
        let header = v3.header(revision: storeRevision)
        call.reply(request.response(header: header, key: key, createdAt: revision))
    }

    /// Writes the key again, so that no other call can delete it. A late claim writes nothing.
    private func claim(createdAt revision: Int64) {
        let put = PutRequest(key: key, ignoreValue: true, ignoreLease: true)
        let isOldest = Compare(
            result: .greater, target: .create, key: queue.range.key,
            operand: .createRevision(revision - 1), rangeEnd: queue.range.end)
        let isUnchanged = Compare(target: .mod, key: key, operand: .modRevision(seenAt))
        let write = TxnRequest(compare: [isUnchanged], success: [.put(put)])
        var txn = TxnRequest(if: key, createdAt: revision, then: .txn(write))
        txn.success.append(.txn(TxnRequest(compare: [isOldest])))
        v3.submit(checking: txn, by: caller.afterWaiting, for: call) { [self] result in
            switch result {
            case .failure(let error): call.finish(error.ofLockService)
            case .success(let response) where response.succeeded:
                didClaim(response, createdAt: revision)
            case .success: if hasWaited { finishLost() } else { enqueue() }
            }
        }
    }

    private func didClaim(_ response: TxnResponse, createdAt revision: Int64) {
        guard case .txn(let write) = response.responses.first, write.succeeded,
            case .txn(let oldest) = response.responses.last
        else { return call.isOpen ? look(from: revision) : () }
        (modifiedAt, isInherited, hasWaited) = (response.header.revision, false, false)
        // Another call may hold the lock with the oldest key.
        createdAt = oldest.succeeded ? nil : revision
        guard call.isOpen else { return ended() }
        guard oldest.succeeded else { return look(from: revision) }
        respond(createdAt: revision, at: modifiedAt)
    }

    private func finishLost() {
        createdAt = nil
        call.finish(Request.lost)
    }

    // MARK: - Waiting

    var isWritable: Bool { true }

    func receive(_ batch: EventBatch, for watcher: Watcher, revision: Int64) { wake() }

    func lose(_ watcher: Watcher, compactRevision: Int64) { wake() }

    private func wake() {
        guard !watchers.isEmpty, let createdAt else { return }
        stopWatching()
        look(from: createdAt)
    }

    private func stopWatching() {
        watchers.forEach(hub.remove)
        watchers = []
    }
}

extension V3Error {
    /// Whether the member is unavailable or overloaded.
    fileprivate var isPassing: Bool { code == 14 || code == 8 }
}
