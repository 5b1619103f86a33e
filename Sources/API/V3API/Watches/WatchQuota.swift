internal import Synchronization
internal import V3Model

/// Limits the watchers of all event loops of a member.
final class WatchQuota: Sendable {
    /// A watcher takes about 400 bytes without its keys.
    static let countByDefault = 1_000_000
    private static let keyBytesMax = 256 << 20

    private let countMax: Int
    private let used = Mutex((count: 0, keyBytes: 0))

    /// - Parameter countMax: `--max-watchers`
    init(countMax: Int?) { self.countMax = countMax ?? Self.countByDefault }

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
