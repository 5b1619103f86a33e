import DataDirTools
import KVClient

/// The keys of one API as `undo` reads and writes them.
protocol UndoTarget: Sendable {
    /// Whether the key is the directory or lies below it.
    func covers(_ key: [UInt8]) -> Bool

    /// Reads the latest state.
    ///
    /// - Parameter stored: the earlier state, if it comes from files.
    func present(knowing stored: PastKeys?) async throws -> PastKeys

    /// Returns the state at a revision or index from the cluster's history.
    func past(at number: UInt64, present: PastKeys) async throws -> PastKeys

    /// Returns the keys among these whose lease or TTL has ended.
    func ended(among keys: PastKeys) async throws -> Set<[UInt8]>

    /// Makes each write only if its key is unchanged. A refusal of one stops no other.
    ///
    /// - Parameter ttl: in seconds, for the writes that revive a key.
    func write(_ writes: [UndoPlan.Step], ttl: Int64?) async throws -> [UndoPlan.Miss]
}

/// The differences between two states, and what `undo` does about each.
struct UndoPlan {
    enum Action: String, Encodable {
        /// The key is gone, or has another value, lease or TTL.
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

        var removesDirectory: Bool { present?.isDirectory == true && old?.isDirectory != true }

        var endsDirectorySooner: Bool {
            guard let present, present.isDirectory, let end = old?.expiration else { return false }
            return end < present.expiration ?? .max
        }
    }

    /// A write that was not made.
    struct Miss: Sendable {
        let key: [UInt8]
        /// The server's words; nil if the key has changed since the plan was made.
        var refusal: String?

        var text: String {
            refusal.map { "\(ByteString(key)) cannot be written: \($0)" }
                ?? "\(ByteString(key)) has changed in the meantime, and is skipped."
        }
    }

    /// In the order of the keys.
    let steps: [Step]
    /// The reasons why the writes would not give the earlier state, each with its fix.
    let obstacles: [String]
    /// The keys that differ only by a TTL that is unknown.
    let unknown: [Miss]

    init(past: PastKeys, present: PastKeys, ended: Set<[UInt8]>, prunes: Bool, revives: Bool) {
        var steps: [Step] = []
        for (key, old) in past.keys {
            let now = present.keys[key]
            if let now, now.isEquivalent(to: old) { continue }
            let action: Action =
                ended.contains(key) ? (revives ? .revive : .skip) : now == nil ? .restore : .revert
            steps.append(Step(action: action, key: key, old: old, present: now))
        }
        let replaced = Set(steps.filter { $0.action.writes && $0.removesDirectory }.map(\.key))
        var occupied: Set<[UInt8]> = []
        for (key, now) in present.keys where past.keys[key] == nil {
            let directory =
                replaced.isEmpty ? nil : ByteString(key).parents.first(where: replaced.contains)
            // Other directories stay, as hidden keys may be in them.
            guard !now.isDirectory || directory != nil else { continue }
            if let directory, !prunes { occupied.insert(directory) }
            steps.append(Step(action: prunes ? .remove : .keep, key: key, old: nil, present: now))
        }
        self.steps = steps.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        unknown = past.refreshed.subtracting(steps.map(\.key))
            .sorted { $0.lexicographicallyPrecedes($1) }
            .map { Miss(key: $0, refusal: "it was refreshed, and only --from has its old TTL.") }
        let endangered = Self.endangeredKeys(by: steps)
        obstacles = self.steps.filter(\.action.writes).compactMap { step in
            let key = ByteString(step.key)
            if occupied.contains(step.key) {
                return "\(key) has become a directory. --prune removes it with its keys."
            }
            if let kept = endangered[step.key] {
                return "\(key) would expire with the keys that were made in it since, such as "
                    + "\(ByteString(kept.key)). Remove them, or add "
                    + (kept.action == .keep ? "--prune." : "--revive.")
            }
            if let old = step.old {
                return old.isKeyLossy || old.isValueLossy ? Self.needsFiles(key) : nil
            }
            guard step.present?.isKeyLossy == true else { return nil }
            return "the name of \(key) is not UTF-8, so the v2 API does not return it. Remove that "
                + "key first, or omit --prune."
        }
    }

    /// Returns, by its directory, a key that stays as it is, and that a restored TTL would end.
    private static func endangeredKeys(by steps: [Step]) -> [[UInt8]: Step] {
        var ends: [[UInt8]: Int64] = [:]
        for step in steps where step.action.writes && step.endsDirectorySooner {
            ends[step.key] = step.old?.expiration
        }
        var endangered: [[UInt8]: Step] = [:]
        for step in steps where !ends.isEmpty && !step.action.writes {
            guard let present = step.present else { continue }
            for parent in ByteString(step.key).parents
            where ends[parent] ?? .max < present.expiration ?? .max { endangered[parent] = step }
        }
        return endangered
    }

    static func needsFiles(_ key: ByteString) -> String {
        "\(key) had bytes that are not UTF-8, which the v2 API does not return. Add --from with a "
            + "member's data dir, the archive or a backup."
    }

    var writes: [Step] { steps.filter(\.action.writes) }

    func count(_ action: Action) -> Int { steps.count { $0.action == action } }
}

extension KeyVersion {
    var isDirectory: Bool { value == nil }

    /// A TTL is written in whole seconds, so an expiration cannot be restored more exactly.
    private static let expirationTolerance: Int64 = 2_000_000_000

    /// Whether this present version makes it needless to write the old one.
    fileprivate func isEquivalent(to old: KeyVersion) -> Bool {
        guard isDirectory == old.isDirectory, lease == old.lease else { return false }
        let isSameWrite = !isDirectory && modified == old.modified
        if isValueLossy || old.isValueLossy {
            return isSameWrite && value?.ascii == old.value?.ascii
        }
        guard value == old.value else { return false }
        guard let end = expiration, let oldEnd = old.expiration else {
            return expiration == old.expiration
        }
        return isSameWrite || (end &- oldEnd).magnitude < Self.expirationTolerance
    }
}

extension [UInt8] {
    /// The bytes that the v2 API never replaces.
    var ascii: [UInt8] { filter { $0 < 0x80 } }
}
