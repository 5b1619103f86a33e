/// Decides when the members hash their keys. An etcd commits nothing to its database meanwhile, so
/// a large store is hashed seldom. Times are monotonic nanoseconds.
struct HashSchedule {
    /// Hashing takes at most this part of the time, unless the interval demands more.
    private static let restFactor: Int64 = 50

    let interval: Int64
    private var last: (revision: Int64?, at: Int64, duration: Int64)?
    private var suspectedAt: Int64?

    init(interval: Int64) { self.interval = interval }

    func isDue(revision: Int64, now: Int64) -> Bool {
        guard let last else { return true }
        let rest = revision == last.revision ? interval : Self.restFactor * last.duration
        return now - last.at >= min(rest, interval)
    }

    /// - Parameter revision: nil if the result was incomplete.
    mutating func hashed(_ revision: Int64?, taking duration: Int64, now: Int64) {
        last = (revision, now, duration)
    }

    mutating func hurry() { last = nil }

    /// Hurries once in an interval, because a heavy load can cause the same suspicion.
    mutating func suspect(now: Int64) {
        guard suspectedAt.map({ now - $0 >= interval }) ?? true else { return }
        (suspectedAt, last) = (now, nil)
    }
}
