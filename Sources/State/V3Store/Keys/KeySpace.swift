internal import V3Model

/// All versions of all keys. It keeps the tree, the history and their sum in step.
struct KeySpace {
    private(set) var tree = Tree<Slot>()
    private(set) var history = History()
    /// The sum of all records ever written.
    private var written = ContentSum()
    /// While sums are postponed, the position of the first change that they lack.
    private(set) var firstUnsummed: Int?
    /// A read of the newest keys sees no change from this position on. See `Moment`.
    var horizonMax = Int.max

    var count: Int { tree.count }

    /// The sum of the records that no compaction has dropped.
    var content: ContentSum {
        var sum = written
        if let rest = restOfSums() { sum += rest.written }
        sum -= history.dropped
        assert(sum.bytesCount >= 0, "a compaction drops only what was written")
        return sum
    }

    // MARK: - Reads

    /// Returns the horizon of a read at `revision`. A revision of 0 or less means the newest.
    func horizon(at revision: Int64) -> Int {
        guard revision > 0 else { return min(history.end, horizonMax) }
        return history.position(after: max(revision, history.compactRevision))
    }

    func find(_ key: [UInt8], at revision: Int64 = 0) -> KeyValue? {
        guard let slot = key.withKey(tree.find) else { return nil }
        return history.version(of: slot, before: horizon(at: revision))?.kv
    }

    func keys(within bounds: Bounds, at revision: Int64 = 0, isDescending: Bool = false)
        -> KeyCursor
    {
        let horizon = horizon(at: revision)
        let slots = TreeCursor(tree, within: bounds, before: horizon, isDescending: isDescending)
        return KeyCursor(slots: slots, history: history, horizon: horizon)
    }

    func count(within bounds: Bounds, at revision: Int64) -> Int {
        let horizon = horizon(at: revision)
        return tree.count(within: bounds, before: horizon) {
            history.version(of: $0, before: horizon) != nil
        }
    }

    // MARK: - Writes

    /// Makes the version that `make` returns for the present one the newest of `key`.
    ///
    /// - Parameter sum: that of the new version, if it is known.
    /// - Parameter path: see `Tree.update`.
    @inline(__always)
    mutating func put(
        _ key: UnsafeRawBufferPointer, at path: TreePath? = nil, main: Int64, sub: UInt32,
        sum: ContentSum? = nil,
        _ make: (KeyValue?) -> KeyValue
    ) -> (old: KeyValue?, new: KeyValue) {
        let (old, new) = write(key, at: path, main: main, sub: sub, isLive: true, make)
        if firstUnsummed == nil { written += sum ?? .of(new, sub: sub) }
        return (old, new)
    }

    /// Returns the version that the deletion replaces.
    mutating func delete(_ key: UnsafeRawBufferPointer, main: Int64, sub: UInt32) -> KeyValue? {
        let event = KeyValue(deletionOf: key, at: main)
        if firstUnsummed == nil { written += .of(event, sub: sub) }
        return write(key, at: nil, main: main, sub: sub, isLive: false) { $0 ?? event }.old
    }

    @inline(__always)
    private mutating func write(
        _ key: UnsafeRawBufferPointer, at path: TreePath?, main: Int64, sub: UInt32, isLive: Bool,
        _ make: (KeyValue?) -> KeyValue
    ) -> (old: KeyValue?, new: KeyValue) {
        assert(horizonMax == .max, "a view of an earlier moment is only read")
        let position = history.end
        let update = tree.update(key, at: path) {
            Slot(make($0?.live), sub: sub, isLive: isLive, at: position, replacing: $0)
        }
        let isSummed = firstUnsummed == nil
        history.append(update.new, replacing: update.old, main: main, isSummed: isSummed)
        return (update.old?.live, update.new.kv)
    }

    /// Starts to load the memory that writes of these keys will touch. See `Tree.prefetch`.
    @discardableResult
    func prefetch(_ keys: [some ContiguousKey]) -> [TreePath] {
        var positions: [Int] = []
        positions.reserveCapacity(keys.count)
        let paths = tree.prefetch(keys) { slot in
            // Only every second change of a key looks at the one before it.
            if slot.pointee.changeNumber % 2 == 1 { positions.append(slot.pointee.position) }
        }
        history.log.prefetchSkips(at: positions)
        return paths
    }

    /// Loads a record from before the compacted revision, and returns the version that it replaces.
    mutating func loadCompacted(
        _ kv: KeyValue, sub: UInt32, isDeletion: Bool, sum: ContentSum
    ) -> KeyValue? {
        assert(history.end == 0, "compacted records come before all others")
        let old: Slot?
        if isDeletion {
            old = kv.withKey { tree.remove($0) }
        } else {
            old = tree.insert(Slot(kv, sub: sub, isLive: true, at: -1, replacing: nil))
            written += sum
        }
        if let old { written -= .of(old.kv, sub: old.sub) }
        return old?.kv
    }

    mutating func compact(at revision: Int64) {
        if let rest = restOfSums() { add(rest) }
        history.compact(at: revision)
    }

    mutating func tidy(budget: inout Int) {
        var deletions: [(kv: KeyValue, position: Int)] = []
        while budget > 0, history.needsTidying {
            budget -= history.tidy { deletions.append(($0, $1)) }
            for (kv, position) in deletions where kv.withKey(tree.find)?.position == position {
                kv.withKey { _ = tree.remove($0) }
            }
            deletions.removeAll(keepingCapacity: true)
        }
    }

    // MARK: - Postponed sums

    mutating func postponeSums() { firstUnsummed = firstUnsummed ?? history.end }

    /// Ignores sums that a compaction could not wait for.
    mutating func add(_ sums: ChangeSums) {
        guard sums.positions.lowerBound == firstUnsummed else { return }
        written += sums.written
        history.add(sums)
        firstUnsummed = sums.positions.upperBound
    }

    mutating func finishSums() {
        if let rest = restOfSums() { add(rest) }
        firstUnsummed = nil
    }

    private func restOfSums() -> ChangeSums? {
        guard let firstUnsummed else { return nil }
        let sums = ChangeSums(from: firstUnsummed, of: history.log)
        sums.run()
        return sums
    }
}
