import DequeModule
import Passwords
import V3Store

/// Ends the simple tokens that this member has not seen for their lifetime. As in etcd, each member
/// counts for itself, from the moment at which it applied the login.
///
/// The log has no times, so the member notes its applied index now and then. Times are monotonic
/// nanoseconds. A login that the member applies while it catches up may be of any age, and counts
/// as expired.
struct TokenAges: Sendable {
    private static let samplesCountMax: Int64 = 64

    private let lifetime: Int64
    /// Logins up to this index are too old, unless they were used. nil while the member is behind.
    private var oldThrough: UInt64?
    private var samples: Deque<(time: Int64, index: UInt64)> = []
    /// A token in use keeps its login here, however many newer ones the table takes.
    private var lastUses = BoundedMap<UInt64, (login: Login, time: Int64)>(entriesMax: 1 << 17)

    init(lifetime: Int64) { self.lifetime = lifetime }

    mutating func fellBehind() { (oldThrough, samples) = (nil, []) }

    mutating func caughtUp(appliedIndex: UInt64) { oldThrough = oldThrough ?? appliedIndex }

    mutating func sample(appliedIndex: UInt64, now: Int64) {
        guard let known = samples.last?.index ?? oldThrough else { return }
        dropOldSamples(now: now)
        guard appliedIndex > known else { return }
        if let last = samples.last, now - last.time < lifetime / Self.samplesCountMax { return }
        samples.append((now, appliedIndex))
    }

    /// Returns the login at `index`, unless it has expired or is void.
    mutating func login(at index: UInt64, in users: UserTable, now: Int64) -> Login? {
        dropOldSamples(now: now)
        if let last = lastUses[index] {
            return now - last.time < lifetime ? users.unlessVoid(last.login) : nil
        }
        return index > oldThrough ?? .max ? users.login(at: index) : nil
    }

    /// The login's lifetime begins anew at `time`.
    mutating func renew(_ login: Login, at time: Int64) { lastUses[login.index] = (login, time) }

    private mutating func dropOldSamples(now: Int64) {
        while let first = samples.first, now - first.time >= lifetime {
            oldThrough = samples.removeFirst().index
        }
    }
}
