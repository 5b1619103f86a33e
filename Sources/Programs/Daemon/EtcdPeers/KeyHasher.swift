import MemberEngine
import NIOCore
import NIOPosix
import StateMachine
import V3Model

/// Computes this member's `KeyHash`es on other threads. Used on the engine's event loop.
final class KeyHasher {
    /// Each job keeps a version of the keys in memory.
    private static let jobsMax = 4
    /// As many as an etcd keeps.
    private static let compactionsMax = 10

    private let engine: Engine
    private let eventLoop: any EventLoop
    private var jobCount = 0
    /// An etcd answers for the revision of a compaction with the hash from just before it.
    private var compactions: [(revision: Int64, hash: KeyHash)] = []

    init(_ engine: Engine, _ eventLoop: any EventLoop) {
        (self.engine, self.eventLoop) = (engine, eventLoop)
    }

    func tick() {
        if engine.isDamaged { compactions = [] }
        guard let keys = engine.state.takeKeysBeforeCompaction(), let revision = keys.nextCompaction
        else { return }
        hash(keys, at: revision) { [self] result in
            guard let hash = try? result.get(), !engine.isDamaged else { return }
            compactions = compactions.suffix(Self.compactionsMax - 1) + [(revision, hash)]
        }
    }

    func hash(at revision: Int64, then: @escaping (Result<KeyHash, V3Error>) -> Void) {
        if revision > 0, let kept = compactions.last(where: { $0.revision == revision }) {
            return then(.success(kept.hash))
        }
        hash(engine.state.hashedKeys, at: revision, then: then)
    }

    private func hash(
        _ keys: HashedKeys, at revision: Int64, then: @escaping (Result<KeyHash, V3Error>) -> Void
    ) {
        guard jobCount < Self.jobsMax, !engine.memory.isFull, !engine.needsStateTransfer else {
            return then(.failure(.tooManyRequests))
        }
        jobCount += 1
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) {
            Result { () throws(V3Error) in
                try keys.hash(at: revision)
            }
        }.assumeIsolated().whenSuccess { [self] result in
            jobCount -= 1
            then(result)
        }
    }
}
