internal import ClientPort
internal import MemberEngine
internal import Monitoring
internal import NIOCore
internal import StateMachine
internal import V2Store

/// Registers watches with the store, and ends them.
extension ClientServer {
    /// Registers a watch, or asks for more of its past. Returns nil if the reply comes later.
    func register(_ query: WatchQuery, as id: WatchID, ticket: Ticket) -> WatchReply? {
        let limit = configuration.watchersMax
        if let local = engine.local { return local.register(query, as: id, watchersMax: limit) }
        let server = NIOLoopBound(self, eventLoop: eventLoop)
        engine.run(ticket: ticket) { engine in
            let reply = engine.register(query, as: id, watchersMax: limit)
            return { server.value.receive(reply, for: id) }
        }
        return nil
    }

    private func receive(_ reply: WatchReply, for id: WatchID) {
        guard events.connection(of: id)?.receive(reply) != true else { return }
        // The watch was ended while the engine registered it.
        cancelWatch(id)
    }

    func cancelWatch(_ id: WatchID) {
        if let local = engine.local { return local.cancelWatch(id) }
        engine.run { engine in
            engine.cancelWatch(id)
            return nil
        }
    }

    /// Ends the watches that missed events when a snapshot replaced the state. The answer began
    /// with a 200, so the error is its body.
    func endWatches(in changes: StateChanges) {
        events.sendWaiting()
        let last = events.ending(
            .eventIndexCleared,
            cause: "this member's state was replaced by a snapshot of the leader, whose history "
                + "begins at \(changes.v2History.oldestIndex)", index: changes.v2History.storeIndex)
        for watcher in changes.v2EndedWatches {
            events.connection(of: WatchID(rawValue: watcher.rawValue))?.endWatch(last)
            meter.countEndedWatch()
        }
        loop.flush()
    }

    /// Ends a stream that did not get all past events before the history dropped them.
    func endWatch(of connection: V2Connection, _ error: StoreError) {
        let cause = String(decoding: error.cause, as: UTF8.self)
        connection.endWatch(events.ending(error.code, cause: cause, index: error.index))
        meter.countClearedWatch()
    }

    /// Ends a stream that could not follow. Its client gets the events before `next`.
    func endStream(of connection: V2Connection, before next: UInt64, _ history: HistoryBounds) {
        guard let id = connection.watch?.id else { return }
        cancelWatch(id)
        let cause =
            "the stream fell behind, and its next event is no longer kept "
            + "[\(history.oldestIndex)/\(next)]"
        let index = engine.view.storeIndex
        connection.endWatch(events.ending(.eventIndexCleared, cause: cause, index: index))
        meter.countCutStream()
    }

    /// Ends the streams that the engine has cut, because this thread did not take their events.
    func endStreams(_ watchers: [WatcherID]) {
        events.sendWaiting()
        let last = events.ending(
            .eventIndexCleared,
            cause: "the stream fell behind, because this member is too busy to send its events",
            index: engine.view.storeIndex)
        for watcher in watchers {
            guard let connection = events.connection(of: WatchID(rawValue: watcher.rawValue)) else {
                continue
            }
            connection.endWatch(last)
            meter.countCutStream()
        }
        loop.flush()
    }

    /// Ends the watches whose access is over. The error is the end of the body.
    func endWatches(where isOver: (WatchAccess?) -> Bool) {
        events.sendWaiting()
        let last = events.ending(.unauthorized, cause: AuthGate.deniedText, index: 0)
        for connection in events.connections { connection.endWatch(last, where: isOver) }
        loop.flush()
    }
}
