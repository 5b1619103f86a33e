import KeyStore
import Linearizability
import StateMachine

/// Checks that keys with a time to live exist for that long, and not much longer.
///
/// The time counts from the moment at which the request reached a member. The checker uses virtual
/// time only, and does not know the cluster's own clock.
struct ExpiryChecker {
    /// The effect of a committed entry on a key.
    enum Change {
        case written(KeyOperation.Value)
        case expired(KeyOperation.Value)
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
    /// How much the cluster's clock is behind. Each new leader continues from the last SYNC that it
    /// has.
    private var lost: Int64 = 0
    private var lastSync: (writtenAt: Int64, term: UInt64) = (0, 0)

    init(hasEqualClocks: Bool) { self.hasEqualClocks = hasEqualClocks }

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

    /// A member takes a request for a key with a time to live.
    mutating func requested(_ request: Client.Request, _ name: KeyOperation.Value, now: Int64) {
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

    /// A SYNC was committed, and its changes are applied.
    mutating func synced(writtenAt: Int64, term: UInt64) throws(Violation) {
        if term != lastSync.term { lost += max(0, writtenAt - lastSync.writtenAt) }
        lastSync = (writtenAt, term)
        guard hasEqualClocks else { return }
        for key in keys where key.exists && key.lifetime.until + lost < writtenAt {
            let late = (writtenAt - key.lifetime.from) / Simulation.millisecond
            throw Violation(
                "keys expire in time", "key \(key.name) still exists after \(late) ms too many")
        }
    }
}
