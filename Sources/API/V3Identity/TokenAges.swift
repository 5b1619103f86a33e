internal import DequeModule
internal import Passwords

/// Ends the simple tokens that this member has not seen for their lifetime. As in etcd, each member
/// counts for itself, from the moment at which it applied the login.
///
/// The log has no times, so the member notes its applied index now and then. Times are monotonic
/// nanoseconds.
struct TokenAges: Sendable {
    private static let samplesCountMax: Int64 = 64

    private let lifetime: Int64
    /// Logins up to this index are too old, unless they were used. nil before the first sample.
    private var oldThrough: UInt64?
    private var samples: Deque<(time: Int64, index: UInt64)> = []
    private var lastUses = BoundedMap<UInt64, Int64>(entriesMax: 1 << 17)

    init(lifetime: Int64) { self.lifetime = lifetime }

    /// The first call ends all tokens from before the member's start.
    mutating func sample(appliedIndex: UInt64, now: Int64) {
        let known = samples.last?.index ?? oldThrough ?? appliedIndex
        oldThrough = oldThrough ?? appliedIndex
        dropOldSamples(now: now)
        guard appliedIndex > known else { return }
        if let last = samples.last, now - last.time < lifetime / Self.samplesCountMax { return }
        samples.append((now, appliedIndex))
    }

    /// Returns false if the token has expired. Otherwise its lifetime begins anew at `until`.
    mutating func use(_ index: UInt64, now: Int64, until: Int64) -> Bool {
        dropOldSamples(now: now)
        let isAlive = lastUses[index].map { now - $0 < lifetime } ?? (index > oldThrough ?? 0)
        if isAlive { lastUses[index] = until }
        return isAlive
    }

    private mutating func dropOldSamples(now: Int64) {
        while let first = samples.first, now - first.time >= lifetime {
            oldThrough = samples.removeFirst().index
        }
    }
}
