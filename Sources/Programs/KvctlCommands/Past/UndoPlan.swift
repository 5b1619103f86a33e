import DataDirTools
import KVClient

/// The keys of one API as `undo` reads and writes them.
protocol UndoTarget: Sendable {
    /// Whether the key is the directory or lies below it.
    func covers(_ key: [UInt8]) -> Bool

    /// Reads the latest state.
    func present() async throws -> PastKeys

    /// Returns the state at a revision or index from the cluster's history.
    func past(at number: UInt64, present: PastKeys) async throws -> PastKeys

    /// Returns the keys among these whose lease or TTL has ended.
    func ended(among keys: PastKeys) async throws -> Set<[UInt8]>

    /// Makes each write only if its key is unchanged. Returns the keys that it has not written.
    ///
    /// - Parameter ttl: in seconds, for the writes that revive a key.
    func write(_ writes: [UndoPlan.Step], ttl: Int64?) async throws -> [[UInt8]]
}

/// The differences between two states, and what `undo` does about each.
struct UndoPlan {
    enum Action: String, Encodable {
        /// The key is gone, or has another value.
        case restore, revert
        /// Its lease or TTL has ended, and it gets a new one or is left out.
        case revive, skip
        /// It was made since, and goes or stays.
        case remove, keep

        var writes: Bool { self != .skip && self != .keep }
    }

    struct Step: Sendable {
        let action: Action
        let key: [UInt8]
        let old: KeyVersion?
        let present: KeyVersion?
    }

    /// In the order of the keys.
    let steps: [Step]

    init(past: PastKeys, present: PastKeys, ended: Set<[UInt8]>, prunes: Bool, revives: Bool) {
        var steps: [Step] = []
        for (key, old) in past.keys {
            let now = present.keys[key]
            if let now, now.value == old.value { continue }
            let action: Action =
                ended.contains(key) ? (revives ? .revive : .skip) : now == nil ? .restore : .revert
            steps.append(Step(action: action, key: key, old: old, present: now))
        }
        // Directories stay, as hidden keys may be in them.
        for (key, now) in present.keys where past.keys[key] == nil && now.value != nil {
            steps.append(Step(action: prunes ? .remove : .keep, key: key, old: nil, present: now))
        }
        self.steps = steps.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    var writes: [Step] { steps.filter(\.action.writes) }

    func count(_ action: Action) -> Int { steps.count { $0.action == action } }
}
