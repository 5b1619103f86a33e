import Models
import StateMachine
import V2Store

/// Checks that keys with a time to live exist for that long, and not much longer.
///
/// The time counts from the moment at which the request reached a member. The checker uses virtual
/// time, and looks at the cluster's own clock only to see what an outage has added to it.
struct ExpiryChecker {
    /// The effect of a committed entry on a key.
    enum Change {
        case written(KeyOperation.Value)
        case expired(KeyOperation.Value)
    }

    struct Sync {
        /// The cluster's time, and the same moment as clients are told it.
        var time: Int64
        var shown: Int64
        /// Keys that are due may be left for the next SYNC.
        var isStep: Bool
    }

    private struct Lifetime {
        /// The key must not expire before this time.
        var from: Int64
        /// A SYNC that a leader writes after this time and `lost` must remove the key.
        var until: Int64
    }

    private struct Key {
        var name: KeyOperation.Value
        var lifetime: Lifetime
        /// Replaces `lifetime` when the refresh is committed.
        var refreshed: Lifetime?
        var exists = false
    }

    /// Allows for a slow answer with the leader's time, and for late SYNCs.
    private static let slack = 3 * Simulation.second

    /// Whether all clocks run at the same speed. If not, nothing is checked.
    let hasEqualClocks: Bool
    private var keys: [Key] = []
    /// Acknowledged keys that no client has refreshed.
    private var refreshable: [KeyOperation.Value] = []
    /// How much the cluster's clock may be behind. A new leader that applied the last SYNC late, or
    /// cannot trust the wall clocks, continues from that SYNC.
    private var lost: Int64 = 0
    /// The value of `lost` in each term that has a SYNC.
    private var losses: [(term: UInt64, lost: Int64)] = []
    private var syncCount = 0
    private var lastSync: (time: Int64?, writtenAt: Int64, term: UInt64) = (nil, 0, 0)
    /// Whether the wall clocks are right and only outages happen, so that no time may get lost.
    private let isTimeKept: Bool
    /// A member's wall time reaches the leader so much later at most.
    private let delayMax: Int64
    private var wallsDisturbedUntil = Int64.min
    /// When the process of each term's leader started.
    private var leaderStarts: [UInt64: Int64] = [:]

    init(_ scenario: Scenario) {
        let conditions = scenario.conditions
        hasEqualClocks = !scenario.faults.contains { $0.kind == .clockDrift }
        isTimeKept =
            conditions.hasEqualWalls && !conditions.speaksEtcd && !scenario.profile.network
            && scenario.faults.allSatisfy { $0.kind == .outage }
        delayMax = Int64(conditions.delayMax + conditions.syncMicroseconds) * 4000
    }

    mutating func wallsDisturbed(until time: Int64) {
        wallsDisturbedUntil = max(wallsDisturbedUntil, time)
    }

    mutating func leads(term: UInt64, startedAt: Int64) { leaderStarts[term] = startedAt }

    static func path(_ name: KeyOperation.Value) -> [UInt8] { Array("/1/t/\(name)".utf8) }

    /// Returns nil if the event is about another key.
    static func change(_ event: Event) -> Change? {
        let name = event.withKey { key -> KeyOperation.Value? in
            let prefix = Array("/1/t/".utf8)
            guard key.starts(with: prefix) else { return nil }
            return KeyOperation.Value(String(decoding: key.dropFirst(prefix.count), as: UTF8.self))
        }
        return name.map { event.action == .expire ? .expired($0) : .written($0) }
    }

    // MARK: Clients

    /// A member takes a request for a key with a time to live. It counts by the time of its own
    /// `term`, which can be over.
    mutating func requested(
        _ request: Client.Request, _ name: KeyOperation.Value, term: UInt64, now: Int64
    ) {
        let lost = losses.last { $0.term <= term }?.lost ?? 0
        let time = request.seconds * Simulation.second
        let lifetime = Lifetime(
            from: (request.arrivedAt ?? now) + time, until: now + time + Self.slack - lost)
        if let i = keys.firstIndex(where: { $0.name == name }) {
            keys[i].refreshed = lifetime
        } else if !request.isRefresh {
            keys.append(Key(name: name, lifetime: lifetime))
        }
    }

    mutating func acknowledged(_ name: KeyOperation.Value) { refreshable.append(name) }

    /// Returns a key to refresh. No key is refreshed twice, so a refresh in the log can be matched
    /// to its request.
    mutating func takeRefreshable() -> KeyOperation.Value? { refreshable.popLast() }

    // MARK: The log

    /// Applies the changes of a committed entry.
    mutating func apply(_ changes: [Change], now: Int64) throws(Violation) {
        for change in changes {
            switch change {
            case .written(let name):
                guard let i = keys.firstIndex(where: { $0.name == name }) else { continue }
                if keys[i].exists, let lifetime = keys[i].refreshed { keys[i].lifetime = lifetime }
                keys[i].exists = true
            case .expired(let name):
                guard let i = keys.firstIndex(where: { $0.name == name }) else { continue }
                let missing = keys.remove(at: i).lifetime.from - now
                guard hasEqualClocks, missing > 0 else { continue }
                throw Violation(
                    "keys live as long as promised",
                    "key \(name) expires \(missing / Simulation.millisecond) ms early")
            }
        }
    }

    /// A SYNC was committed. Its changes follow.
    mutating func synced(_ sync: Sync, writtenAt: Int64, term: UInt64) throws(Violation) {
        if term != lastSync.term {
            let passed = max(0, writtenAt - lastSync.writtenAt)
            // The votes for a cluster's first leader are held, and tell it no wall time.
            if !isTimeKept || syncCount == 1 { lost += passed }
            losses.append((term, lost))
            if let last = lastSync.time { excuse(sync.time - last - passed, inTerm: term) }
        }
        (lastSync, syncCount) = ((sync.time, writtenAt, term), syncCount + 1)
        let error = sync.shown - Simulation.wallAtStart - writtenAt
        guard isTimeKept, error.magnitude > Simulation.second else { return }
        throw Violation(
            "expirations agree with the wall clock",
            "they are off by \(error / Simulation.millisecond) ms")
    }

    /// A leader that has just started cannot tell an outage from wall clocks that jumped meanwhile.
    /// Any other leader must not gain time.
    private mutating func excuse(_ gain: Int64, inTerm term: UInt64) {
        let recently = lastSync.writtenAt - 15 * Simulation.second
        guard gain > 0, leaderStarts[term] ?? .min >= recently else { return }
        let excused = wallsDisturbedUntil >= recently ? gain : min(gain, delayMax)
        for i in keys.indices {
            keys[i].lifetime.from -= excused
            keys[i].refreshed?.from -= excused
        }
    }

    /// Called when the changes of a SYNC are applied.
    func checkNoneIsOverdue() throws(Violation) {
        let writtenAt = lastSync.writtenAt
        guard hasEqualClocks else { return }
        for key in keys where key.exists && key.lifetime.until + lost < writtenAt {
            let late = (writtenAt - key.lifetime.from) / Simulation.millisecond
            throw Violation(
                "keys expire in time", "key \(key.name) still exists after \(late) ms too many")
        }
    }
}
