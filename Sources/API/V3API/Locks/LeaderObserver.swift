import GRPCServer
import StateMachine
import V3Model
import V3Store

/// One call of `Observe`. It reports the leader's key, each of its new values, and after its
/// deletion the key that leads by then.
final class LeaderObserver: ServerStream, WatchReceiver {
    let backlog = Backlog()
    private let call: any Call
    private let v3: V3Loop
    private let hub: WatchHub
    private var queue = LockQueue(name: [])
    /// Watches the leader's key, or the whole queue while that is empty.
    private var watcher: Watcher?
    private var hasLeader = false
    private var caller = Caller()

    init(_ call: any Call, _ v3: V3Loop, _ hub: WatchHub) {
        (self.call, self.v3, self.hub) = (call, v3, hub)
    }

    func start(_ request: LeaderRequest, by caller: Caller) throws(V3Error) {
        (queue, self.caller) = (LockQueue(name: request.name), caller.afterWaiting)
        v3.read(isSerializable: false, for: call) { [self] view throws(V3Error) in
            try view.users.authorize(reading: queue.range, by: caller)
            findLeader()
        }
    }

    func becameWritable() { hub.resume(self) }

    func ended() { stopWatching() }

    var isWritable: Bool { call.isWritable }

    func receive(_ batch: EventBatch, for watcher: Watcher, revision: Int64) {
        guard let events = batch.events else { return findLeader() }
        for event in events {
            guard event.kind == .put else { return findLeader() }
            guard hasLeader else { return follow(event.kv, at: event.kv.modRevision) }
            report(event.kv, at: event.kv.modRevision)
        }
    }

    func lose(_ watcher: Watcher, compactRevision: Int64) { findLeader() }

    private func findLeader() {
        stopWatching()
        guard let view = v3.keys(for: call) else { return }
        queue.findFirst(in: view, for: call, on: v3) { [self] first in
            if let first { return follow(first, at: view.revision) }
            hasLeader = false
            let span = KeySpan(key: queue.range.key, end: queue.range.end)
            watch(EventFilter(span: span, wantsDeletions: false), after: view.revision)
        }
    }

    private func follow(_ leader: KeyValue, at revision: Int64) {
        hasLeader = true
        report(leader, at: revision)
        watch(EventFilter(span: KeySpan(key: Array(leader.key))), after: revision)
    }

    private func report(_ leader: KeyValue, at revision: Int64) {
        call.attempt { () throws(V3Error) in
            try v3.outline.users.authorize(reading: queue.range, by: caller)
            let header = v3.header(revision: revision)
            guard leader.bytes.count > LargeResponse.copiedBytesMax(on: call) else {
                return call.send(LeaderResponse(header: header, kv: leader))
            }
            var response = LargeResponse()
            response.append(fieldsOf: LeaderResponse(header: header))
            response.append(KeyList(.array([leader])), field: 2)
            response.send(on: call)
        }
    }

    private func watch(_ filter: EventFilter, after revision: Int64) {
        stopWatching()
        guard call.isOpen else { return }
        let next = Watcher(filter, from: revision + 1, for: self)
        watcher = next
        hub.add(next)
    }

    private func stopWatching() { if let watcher = watcher.take() { hub.remove(watcher) } }
}
