internal import StateMachine

/// Issues the watch ids of one event loop. An index is used again with a new generation, so a late
/// event of an ended watch matches no other watch.
struct WatchIDs {
    private let thread: UInt8
    private var free: [WatchID] = []
    private var indicesCount = 0

    init(thread: UInt8) { self.thread = thread }

    mutating func make() -> WatchID? {
        if let id = free.popLast() { return id }
        guard indicesCount < WatchID.indicesMax else { return nil }
        indicesCount += 1
        return WatchID(thread: thread, index: indicesCount - 1)
    }

    mutating func release(_ id: WatchID) { free.append(id.successor) }
}
