internal import V3Model

/// A put or a deletion in the history.
struct Change {
    /// For a deletion only its key counts: see `event`.
    var kv = KeyValue()
    /// The version that this change replaced. It is nil if the key did not exist, and is dropped
    /// some time after a compaction has reached this change.
    var replaced: KeyValue?
    var main: Int64 = 0
    /// The position of the key's change before this one, or -1.
    var previous = -1
    /// The position of a still earlier change of the key, or -1. A key's change number n skips
    /// back by the lowest set bit of n, so a search among v versions takes O(log² v) steps.
    var skip = -1
    var sub: UInt32 = 0
    var replacedSub: UInt32 = 0
    var isDeletion = false
    /// Whether the key's change before this one has the same revision.
    var repeatsKey = false

    /// The version as watchers and hashes see it. A deletion takes its key from the version that it
    /// replaced, so that deleting many keys needs no memory for copies of them.
    var event: KeyValue { isDeletion ? kv.withKey { KeyValue(deletionOf: $0, at: main) } : kv }

    /// Lets go of the replaced version, once a compaction has reached this change.
    mutating func dropReplaced() {
        replaced = nil
        // A copy of the key would be no smaller than a version with a tiny value.
        if isDeletion, kv.bytes.count > kv.keyBounds.count + 32 { kv = event }
    }
}

/// The records that a compaction drops because of some changes.
struct Garbage {
    /// Versions of earlier revisions. They go with a compaction at the changes' revision.
    var replaced = ContentSum()
    /// Records that are events of the changes' revision. A watch may start at the compacted
    /// revision, so they go only with a compaction above it.
    var events = ContentSum()

    mutating func add(_ change: Change) {
        if change.isDeletion { events += .of(change.event, sub: change.sub) }
        guard let version = change.replaced else { return }
        let sum = ContentSum.of(version, sub: change.replacedSub)
        if change.repeatsKey { events += sum } else { replaced += sum }
    }
}
