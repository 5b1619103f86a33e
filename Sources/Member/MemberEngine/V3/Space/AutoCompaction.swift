import DequeModule
import Platform

/// Decides on automatic compactions, at etcd's intervals. Times are monotonic nanoseconds.
///
/// Every member notes the revisions as time passes, so a new leader goes on without a gap.
struct AutoCompaction {
    private static let revisionsInterval: Int64 = 300_000_000_000
    private static let intervalMax: Int64 = 3_600_000_000_000
    private static let retryDelay: Int64 = 30_000_000_000

    private let retention: V3DutySettings.Retention
    private let interval: Int64
    /// Ten for each interval, from the newest one that is older than the retention.
    private var samples = Deque<(at: Int64, revision: Int64)>()
    private var dueAt: Int64
    /// The last target, and the time to repeat it. A proposal can be dropped, and has no result.
    private var attempt = (revision: Int64.min, retryAt: Int64.max)

    init(_ retention: V3DutySettings.Retention, now: Int64) {
        self.retention = retention
        switch retention {
        case .time(let time): (interval, dueAt) = (min(time.inNanoseconds, Self.intervalMax), now)
        case .revisions: (interval, dueAt) = (Self.revisionsInterval, now + Self.revisionsInterval)
        }
    }

    /// Returns the revision to compact at now, or nil.
    mutating func tick(revision: Int64, compacted: Int64, isLeading: Bool, now: Int64) -> Int64? {
        guard let target = target(revision: revision, now: now), target > max(compacted, 1),
            isLeading, now >= dueAt || (compacted < attempt.revision && now >= attempt.retryAt)
        else { return nil }
        (dueAt, attempt) = (now + interval, (target, now + Self.retryDelay))
        return target
    }

    private mutating func target(revision: Int64, now: Int64) -> Int64? {
        switch retention {
        case .revisions(let count): return revision - count
        case .time(let time):
            // A repair can lower the revision.
            if samples.last?.revision ?? 0 > revision { samples.removeAll() }
            if samples.last.map({ now - $0.at >= interval / 10 }) ?? true {
                samples.append((now, revision))
            }
            let kept = time.inNanoseconds
            while samples.count > 1, now - samples[1].at >= kept { samples.removeFirst() }
            return now - samples[0].at >= kept ? samples[0].revision : nil
        }
    }
}
