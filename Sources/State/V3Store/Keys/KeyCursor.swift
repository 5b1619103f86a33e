package import V3Model

/// Yields the keys of a range as they were at one revision. It owns its version of the store.
package struct KeyCursor: IteratorProtocol, Sequence, Sendable {
    private var slots: TreeCursor<Slot>
    private let history: History
    private let horizon: Int

    init(slots: TreeCursor<Slot>, history: History, horizon: Int) {
        (self.slots, self.history, self.horizon) = (slots, history, horizon)
    }

    package mutating func next() -> KeyValue? { nextVersion()?.kv }

    mutating func nextVersion() -> Version? {
        while let slot = slots.next() {
            if let version = history.version(of: slot, before: horizon) { return version }
        }
        return nil
    }
}
