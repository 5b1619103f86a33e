/// Tracks for which keys the history has dropped events, so that a late watcher is refused only if
/// it has missed one.
///
/// For each key it remembers three indices: of the key's last dropped event, of the last one at or
/// below the key, and of the key's last removal as a directory. There is one table of bounded size
/// for each depth. A table that forgets keys keeps their highest indices as its `floor`, and
/// returns the floor for every key that it does not have.
///
///     /            below 900
///     /1           below 900
///     /1/config    below 17            /1/config/db has no event since 20, even if the table
///     /1/jobs      below 900           of its depth has forgotten it
///
/// Keys are identified by 64-bit hashes. If two keys share a hash, a watcher may be refused without
/// need, but it never misses an event.
package struct DroppedEventIndex: Sendable {
    /// Longer paths are cut to this number of elements.
    package static let depthMax = 12
    /// A table remembers between this number of keys and twice as many.
    static let keysMax = 8192
    /// The limit for records that are read. Other members may remember more keys, and older
    /// versions of kvd have no limit.
    private static let recordKeysMax = 1 << 20

    /// One table for each depth, from the root down.
    private(set) var levels: [DroppedLevel] = []
    private let keysMax: Int
    /// Events up to this index are unknown.
    package let unknownThrough: UInt64

    init(unknownThrough: UInt64, keysMax: Int = Self.keysMax) {
        (self.unknownThrough, self.keysMax) = (unknownThrough, keysMax)
    }

    mutating func add(_ event: Event) {
        if event.isRefresh { return }
        let removes = event.removesDirectory
        PathHashes.visit(event.key, depthMax: Self.depthMax) { depth, hash, isEnd in
            if levels.count == depth { levels.append(DroppedLevel(keysMax: keysMax)) }
            levels[depth].add(
                hash, event.index, isExact: isEnd, isRemoval: isEnd && removes)
        }
    }

    /// Whether a dropped event at or after `since` may concern a watcher of `path`. There are no
    /// false negatives. False positives occur if very many keys were written.
    func mayConcern(
        _ path: UnsafeRawBufferPointer, isRecursive: Bool, since: UInt64
    ) -> Bool {
        if unknownThrough >= since { return true }
        var verdict: Bool?
        PathHashes.visit(path, depthMax: Self.depthMax) { depth, hash, isEnd in
            guard verdict == nil else { return }
            guard depth < levels.count else {
                verdict = false
                return
            }
            let known = levels[depth].entry(hash)
            if known.below < since {
                verdict = false
            } else if known.removal >= since {
                verdict = true
            } else if isEnd {
                verdict = isRecursive || known.exact >= since
            }
        }
        // The path was cut at `depthMax`, and something at or below the cut path has changed.
        return verdict ?? true
    }
}

/// The dropped events of the keys of one depth.
struct DroppedLevel: Sendable {
    struct Entry: Equatable, Sendable {
        /// The last event of the key itself.
        var exact: UInt64 = 0
        /// The last event at or below the key.
        var below: UInt64 = 0
        /// The last removal of the key as a directory.
        var removal: UInt64 = 0
    }

    private let keysMax: Int
    private var recent = KeyTable()
    /// The previous generation of keys. `recent` replaces it when `recent` is full.
    private var older = KeyTable()
    /// The highest indices of all keys, of those in `older`, and of the forgotten ones.
    private var last = Entry()
    private var lastOfOlder = Entry()
    private(set) var floor = Entry()
    /// The last key that was found in `recent`, with an entry that supersedes the one there. Most
    /// events share their directories with the one before, and then need no lookup.
    private var current: (key: UInt64, entry: Entry)?

    init(keysMax: Int) { self.keysMax = keysMax }

    /// Restores the entries of a snapshot. If there are too many, it keeps the most recently
    /// changed ones.
    init(entries: [UInt64: Entry], floor: Entry, keysMax: Int) {
        (self.keysMax, self.floor) = (keysMax, floor)
        if entries.count <= keysMax {
            for (key, entry) in entries { recent.set(key, entry) }
        } else {
            let newestFirst = entries.sorted {
                ($0.value.below, $0.key) > ($1.value.below, $1.key)
            }
            for (position, (key, entry)) in newestFirst.enumerated() {
                switch position / keysMax {
                case 0: recent.set(key, entry)
                case 1:
                    older.set(key, entry)
                    lastOfOlder = lastOfOlder.joined(entry)
                default: self.floor = self.floor.joined(entry)
                }
            }
        }
        last = self.floor
        for entry in entries.values { last = last.joined(entry) }
    }

    /// At most twice `keysMax`.
    var keyCount: Int { older.count + recent.all.count { older[$0.key] == nil } }

    /// All entries, by the hashes of their keys.
    var entries: [UInt64: Entry] {
        var entries = [UInt64: Entry](minimumCapacity: older.count + recent.count)
        for (key, entry) in older.all + recent.all { entries[key] = entry }
        if let current { entries[current.key] = current.entry }
        return entries
    }

    /// Records an event. Indices come in ascending order.
    mutating func add(_ key: UInt64, _ index: UInt64, isExact: Bool, isRemoval: Bool) {
        let new = Entry(
            exact: isExact ? index : 0, below: index, removal: isRemoval ? index : 0)
        last = last.joined(new)
        if let known = current, known.key == key {
            current = (key, known.entry.joined(new))
            return
        }
        if let known = current.take() { recent.set(known.key, known.entry) }
        if let entry = recent[key] {
            current = (key, entry.joined(new))
            return
        }
        if recent.count == keysMax {
            floor = floor.joined(lastOfOlder)
            lastOfOlder = last
            swap(&recent, &older)
            recent.removeAll()
        }
        recent.set(key, (older[key] ?? floor).joined(new))
    }

    func entry(_ key: UInt64) -> Entry {
        if let current, current.key == key { return current.entry }
        return recent[key] ?? older[key] ?? floor
    }
}

extension DroppedLevel.Entry {
    func joined(_ other: Self) -> Self {
        Self(
            exact: max(exact, other.exact), below: max(below, other.below),
            removal: max(removal, other.removal))
    }
}

/// The 64-bit hashes of a path and of every path above it.
enum PathHashes {
    /// Calls `body` for each depth from the root (0) down to `depthMax`, with the hash of the path
    /// to this depth, and whether it is the whole path.
    @inline(__always)
    static func visit(
        _ path: UnsafeRawBufferPointer, depthMax: Int, _ body: (Int, UInt64, Bool) -> Void
    ) {
        var components = PathComponents(path)
        var state = PathSignature.seed
        var depth = 0
        while true {
            body(depth, state, path.count == 1 || depth > 0 && components.isAtEnd)
            guard depth < depthMax, let component = components.next() else { return }
            state = PathSignature.absorb(component, into: state)
            depth += 1
        }
    }
}

// MARK: - In snapshots

extension DroppedEventIndex {
    /// The table of one depth, as a snapshot contains it.
    package struct Record: Equatable, Sendable {
        package struct Key: Equatable, Sendable {
            package var hash: UInt64
            package var exact, below, removal: UInt64

            package init(hash: UInt64, exact: UInt64, below: UInt64, removal: UInt64) {
                (self.hash, self.exact, self.below) = (hash, exact, below)
                self.removal = removal
            }
        }

        /// Applies to all keys that are not in `keys`. Its hash is 0.
        package var floor: Key
        package var keys: [Key]

        package init(floor: Key, keys: [Key]) { (self.floor, self.keys) = (floor, keys) }
    }

    /// One record for each depth, from the root down.
    package var records: [Record] {
        levels.map { level in
            let keys = level.entries.map { Record.Key(hash: $0.key, $0.value) }
            return Record(
                floor: Record.Key(hash: 0, level.floor), keys: keys.sorted { $0.hash < $1.hash })
        }
    }

    /// Returns nil if the records are inconsistent or exceed the limits.
    package init?(records: [Record], unknownThrough: UInt64, before oldest: UInt64) {
        guard records.count <= Self.depthMax + 1, unknownThrough < oldest else { return nil }
        self.init(unknownThrough: unknownThrough)
        for record in records {
            guard record.keys.count <= Self.recordKeysMax, record.floor.isPossible(before: oldest),
                record.keys.allSatisfy({ $0.isPossible(before: oldest) })
            else { return nil }
            let entries = record.keys.map { ($0.hash, $0.entry) }
            levels.append(
                DroppedLevel(
                    entries: Dictionary(entries) { $0.joined($1) }, floor: record.floor.entry,
                    keysMax: keysMax))
        }
    }

    /// Returns a copy that remembers fewer keys.
    func limited(toKeys keysMax: Int) -> DroppedEventIndex {
        guard keysMax != self.keysMax else { return self }
        var limited = DroppedEventIndex(unknownThrough: unknownThrough, keysMax: keysMax)
        limited.levels = levels.map {
            DroppedLevel(entries: $0.entries, floor: $0.floor, keysMax: keysMax)
        }
        return limited
    }
}

extension DroppedEventIndex.Record.Key {
    fileprivate init(hash: UInt64, _ entry: DroppedLevel.Entry) {
        self.init(hash: hash, exact: entry.exact, below: entry.below, removal: entry.removal)
    }

    fileprivate var entry: DroppedLevel.Entry {
        DroppedLevel.Entry(exact: exact, below: below, removal: removal)
    }

    fileprivate func isPossible(before oldest: UInt64) -> Bool {
        exact <= below && removal <= below && below < oldest
    }
}
