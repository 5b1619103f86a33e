import Foundation
import KVClient

/// The lock that `kvctl lock` holds: one of v2, one of v3, or both.
struct CommandLock: Sendable {
    let key: String
    /// It grows with each holder.
    let token: UInt64
    private let v2: (lock: KeyLock, holding: KeyLock.Holding)?
    private let v3: Contender?

    /// Uniquely identifies this holder. Its first word is the host.
    private static var identity: String {
        let process = ProcessInfo.processInfo
        return "\(process.hostName) \(process.processIdentifier) \(UUID().uuidString)"
    }

    /// Takes v3's lock first, because that one is renewed while the other is awaited.
    ///
    /// - Parameter waits: if false, throws if the lock is held.
    static func acquire(
        _ name: String, in apis: Set<APIVersion>, by client: KVClient, ttl: Duration, waits: Bool
    ) async throws -> CommandLock {
        let lock = KeyLock(client: client, name: name, ttl: ttl, identity: identity)
        @Sendable func acquireV2(beside v3: Contender?) async throws -> CommandLock {
            guard let holding = try await lock.acquire(waits: waits) else {
                throw held(name, by: await lock.holder())
            }
            return CommandLock(key: lock.key, token: holding.token, v2: (lock, holding), v3: v3)
        }
        guard apis.contains(.v3) else { return try await acquireV2(beside: nil) }
        let queue = LeaseQueue(client.v3, name: Array(name.utf8))
        // A key that an interrupted contender left in the queue would block the next ones.
        return try await Interrupts.cancelling {
            let contender = try await Contender(in: queue, value: Array(identity.utf8), ttl: ttl)
            do {
                if waits {
                    _ = try await contender.waitForTurn()
                } else if try await !contender.isFirst() {
                    throw held(name, by: try await queue.firstValue())
                }
                guard apis.contains(.v2) else {
                    let token = UInt64(clamping: contender.createRevision)
                    return CommandLock(
                        key: "\(contender.key)", token: token, v2: nil, v3: contender)
                }
                let both = try await acquireV2(beside: contender)
                if (try? await contender.isFirst()) == true { return both }
                await lock.release()
                throw Contender.Expired()
            } catch {
                await contender.leave()
                throw error
            }
        }
    }

    private static func held(_ name: String, by identity: String?) -> CommandError {
        CommandError(
            "\(name) is held by \(identity?.split(separator: " ").first ?? "another client")")
    }

    /// Renews the lock until the task is cancelled. Returns whether the lock was lost first.
    func renewUntilLost() async -> Bool {
        await withTaskGroup(of: Bool.self) { group in
            if let v2 { group.addTask { await v2.lock.renewUntilLost(v2.holding) } }
            if let v3 { group.addTask { await v3.waitForLoss() } }
            defer { group.cancelAll() }
            return await group.next() ?? true
        }
    }

    func release() async {
        await v2?.lock.release()
        await v3?.leave()
    }
}
