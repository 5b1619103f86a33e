internal import StateMachine

/// The connections that hold the v2 watches of one event loop.
struct WatchTable {
    /// By the index of the id. The indices of other protocols' watches stay empty.
    private var entries: [(id: WatchID, connection: ConnectionHandler)?] = []

    var connections: [ConnectionHandler] { entries.compactMap { $0?.connection } }

    mutating func insert(_ connection: ConnectionHandler, for id: WatchID) {
        while entries.count <= id.index { entries.append(nil) }
        entries[id.index] = (id, connection)
    }

    mutating func remove(_ id: WatchID) { entries[id.index] = nil }

    /// Returns nil if the watch has ended, or belongs to another protocol.
    subscript(id: WatchID) -> ConnectionHandler? {
        guard id.index < entries.count, let entry = entries[id.index], entry.id == id else {
            return nil
        }
        return entry.connection
    }
}
