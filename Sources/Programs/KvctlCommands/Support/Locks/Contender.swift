import KVClient
import V3Model

/// A place in a `LeaseQueue`. Its lease is renewed from `init` until `leave`.
struct Contender: Sendable {
    /// The lease has ended, or the key was deleted.
    struct Expired: Error, CustomStringConvertible {
        init() {}

        var description: String { "session expired" }
    }

    let key: KVClient.V3.Bytes
    /// It grows with each holder.
    let createRevision: Int64
    private let queue: LeaseQueue
    private let lease: KVClient.V3.LeaseID
    /// Its value is whether the place was lost.
    private let renewal: Task<Bool, Never>

    init(in queue: LeaseQueue, value: [UInt8], ttl: Duration) async throws {
        let (client, start) = (queue.client, ContinuousClock.now)
        let granted = try await client.grantLease(ttl: ttl)
        let key = KVClient.V3.Bytes(queue.prefix + String(granted.id.rawValue, radix: 16).utf8)
        do {
            createRevision = try await client.put(key, .init(value), lease: granted.id).revision
        } catch {
            await Self.revoke(granted.id, client)
            throw error
        }
        (self.queue, self.key, lease) = (queue, key, granted.id)
        // A longer time could overflow the clock.
        let ttl = min(granted.ttl, .seconds(Int32.max))
        renewal = Task {
            await Renewal.keep(expiring: start + ttl, ttl: ttl) {
                do throws(V3ClientError) {
                    _ = try await client.renew(granted.id, timeout: ttl / 3)
                    return try await client.value(of: key) == nil ? .lost : .renewed
                } catch {
                    return error.status == .leaseNotFound ? .lost : .unanswered
                }
            }
        }
    }

    func isFirst() async throws -> Bool { try await turn() != nil }

    /// Returns the read of its key if that is the first; nil if another one is.
    private func turn() async throws -> RangeResponse? {
        let first = try await queue.first()
        guard let head = first.kvs.first, head.createRevision <= createRevision else {
            throw Expired()
        }
        guard head.createRevision == createRevision else { return nil }
        return RangeResponse(header: first.header, kvs: [head], count: 1)
    }

    /// Waits until its key is the first, and returns the read of that key.
    func waitForTurn() async throws -> RangeResponse {
        try await whileRenewed {
            while true {
                do {
                    if let own = try await turn() { return own }
                    try await waitForPredecessor()
                } catch V3ClientError.unreachable {
                    try await Task.sleep(for: Renewal.retryPause)
                }
            }
        }
    }

    /// Watches only the key before its own, so that a release wakes one contender.
    private func waitForPredecessor() async throws {
        let last = try await queue.last(upTo: createRevision - 1)
        guard let key = last.kvs.first?.key else { return }
        let events = queue.client.watch(.key(.init(key)), after: last.header.revision)
        for try await _ in events { return }
        throw CancellationError()
    }

    /// Runs `body`, and throws `Expired` as soon as the place is lost.
    private func whileRenewed<Value: Sendable>(
        _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let work = Task(operation: body)
        Task { if await renewal.value { work.cancel() } }
        let result = await withTaskCancellationHandler {
            await work.result
        } onCancel: {
            work.cancel()
        }
        try Task.checkCancellation()
        guard !work.isCancelled else { throw Expired() }
        return try result.get()
    }

    /// Returns true when the place is lost, and false when the task is cancelled. Either ends the
    /// renewals.
    func waitForLoss() async -> Bool {
        await withTaskCancellationHandler {
            await renewal.value
        } onCancel: {
            renewal.cancel()
        }
    }

    func leave() async {
        renewal.cancel()
        await Self.revoke(lease, queue.client)
    }

    /// Also works in a cancelled task. Ignores errors, because the lease expires eventually.
    private static func revoke(_ lease: KVClient.V3.LeaseID, _ client: KVClient.V3) async {
        await Task { _ = try? await client.revokeLease(lease) }.value
    }
}
