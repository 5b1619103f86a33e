internal import V3Model

/// A key in the tree: its newest version, or its deletion until a compaction has reached that.
struct Slot: TreeElement {
    /// For a deletion only its key counts.
    let kv: KeyValue
    /// The position in the history of the change that wrote `kv`. It is -1 if `kv` was loaded from
    /// before the compacted revision.
    let position: Int
    /// The position of the key's last creation or deletion.
    private let lastCountChange: Int
    let sub: UInt32
    /// Counts the key's changes, and wraps around.
    let changeNumber: UInt16
    let isLive: Bool
    private let wasEverDeleted: Bool

    init(_ kv: KeyValue, sub: UInt32, isLive: Bool, at position: Int, replacing old: Slot?) {
        (self.kv, self.sub, self.isLive, self.position) = (kv, sub, isLive, position)
        lastCountChange = if let old, old.isLive, isLive { old.lastCountChange } else { position }
        changeNumber = (old?.changeNumber ?? 0) &+ 1
        wasEverDeleted = !isLive || old?.wasEverDeleted == true
    }

    @inline(__always)
    var census: Census {
        Census(
            count: isLive ? 1 : 0, lastCountChange: lastCountChange,
            firstCreation: wasEverDeleted ? -1 : lastCountChange)
    }

    /// The newest version, or nil if the key is deleted.
    @inline(__always) var live: KeyValue? { isLive ? kv : nil }

    @inline(__always)
    func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { kv.withKey(body) }
}

extension KeyValue: ContiguousKey {}

extension Bounds {
    init(_ range: KeyRange) {
        lower = range.key
        upper = range.isSingleKey ? range.key + [0] : range.isOpenEnded ? nil : range.end
    }
}

/// A version with the number of its change within its revision.
struct Version {
    let kv: KeyValue
    let sub: UInt32
}

extension History {
    /// Returns the version that the key of `slot` had before the change at `horizon`.
    @inline(__always)
    func version(of slot: Slot, before horizon: Int) -> Version? {
        if slot.position < horizon { return slot.live.map { Version(kv: $0, sub: slot.sub) } }
        let change = firstChange(from: horizon, ofKeyChangedAt: slot.position)
        return change.replaced.map { Version(kv: $0, sub: change.replacedSub) }
    }
}
