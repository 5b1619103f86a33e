internal import StateMachine

/// The connections or the feeds that hold v2 watches of one event loop.
struct WatchTable<Holder: AnyObject> {
    /// By the index of the id. The indices of other watches stay empty.
    private var entries: [(id: WatchID, holder: Holder)?] = []

    var holders: [Holder] { entries.compactMap { $0?.holder } }

    mutating func insert(_ holder: Holder, for id: WatchID) {
        while entries.count <= id.index { entries.append(nil) }
        entries[id.index] = (id, holder)
    }

    mutating func remove(_ id: WatchID) { entries[id.index] = nil }

    /// Returns nil if the watch has ended, or is not of this table.
    subscript(id: WatchID) -> Holder? {
        guard id.index < entries.count, let entry = entries[id.index], entry.id == id else {
            return nil
        }
        return entry.holder
    }
}
