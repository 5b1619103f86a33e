internal import ClientPort
internal import Synchronization
internal import V3Model

/// Limits the watchers of all event loops of a member.
final class WatchQuota: Sendable {
    static let countByDefault = 1_000_000
    private static let keyBytesMax = 256 << 20
    /// The memory of a watcher without its keys.
    private static let watcherBytes = 400

    private let memory: Budget
    private let countMax: Int
    private let used = Mutex((count: 0, keyBytes: 0))

    /// - Parameters:
    ///   - countMax: `--max-watchers`
    ///   - memory: watchers may take as much as its limit. They stay, so they do not use it up.
    init(countMax: Int?, memory: Budget) {
        (self.countMax, self.memory) = (countMax ?? Self.countByDefault, memory)
    }

    var count: Int { used.withLock { $0.count } }

    func acquire(for span: KeySpan) throws(V3Error) {
        try used.withLock { used throws(V3Error) in
            guard used.count < countMax else {
                throw .exhausted(
                    "too many watchers: this member serves at most \(countMax) (--max-watchers)")
            }
            guard used.keyBytes + span.bytesCount <= Self.keyBytesMax else {
                throw .exhausted(
                    "too many watchers: their keys may have \(Self.keyBytesMax) bytes together")
            }
            let bytes = used.count * Self.watcherBytes + used.keyBytes + span.bytesCount
            guard bytes <= memory.limit else {
                throw .exhausted(
                    "too many watchers: they may take \(memory.limit) bytes of this member's "
                        + "memory; use another member, or raise its memory limit")
            }
            used = (used.count + 1, used.keyBytes + span.bytesCount)
        }
    }

    func release(for span: KeySpan) {
        used.withLock { $0 = ($0.count - 1, $0.keyBytes - span.bytesCount) }
    }
}

extension KeySpan {
    fileprivate var bytesCount: Int { start.count + (end?.count ?? 0) }
}
