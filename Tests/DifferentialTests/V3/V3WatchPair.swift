import ProcessSupport
import V3Model

/// One watch stream on each server. Servers may group events differently, so each watcher's events
/// are compared as one list.
final class V3WatchPair {
    /// All that a watcher was sent after `created`.
    private struct Record: Equatable {
        var events: [WatchEvent] = []
        var compaction: WatchResponse?
    }

    private final class Side {
        let stream: GRPCStream
        var records: [Int64: Record] = [:]

        init(_ client: GRPCClient) throws { stream = try client.open("/etcdserverpb.Watch/Watch") }

        /// Records a response with events or a compaction, and returns any other.
        func receive() throws -> WatchResponse? {
            guard let response: WatchResponse = try stream.receive(timeout: .seconds(20)) else {
                throw HarnessError("the watch stream has ended")
            }
            if response.compactRevision != 0 {
                records[response.watchID, default: Record()].compaction = response.anonymous
                return nil
            }
            guard let first = response.events.first else { return response.anonymous }
            let last = records[response.watchID]?.events.last
            guard first.kv.modRevision > last?.kv.modRevision ?? 0 else {
                throw HarnessError("revision \(first.kv.modRevision) is split or out of order")
            }
            records[response.watchID, default: Record()].events += response.events
            return nil
        }

        func ask(_ request: WatchRequest) throws -> WatchResponse {
            try stream.send(request)
            while true { if let response = try receive() { return response } }
        }
    }

    private let pair: V3Pair
    private let etcd: Side
    private let kvd: Side
    private var requests: [Int64: WatchCreateRequest] = [:]

    init(_ pair: V3Pair) throws {
        (self.pair, etcd, kvd) = (pair, try Side(pair.etcd), try Side(pair.kvd))
    }

    func create(_ request: WatchCreateRequest) throws {
        let response = try ask(.create(request))
        if response.canceled {
            pair.met[response.cancelReason, default: 0] += 1
        } else {
            requests[response.watchID] = request
        }
    }

    private func ask(_ request: WatchRequest) throws -> WatchResponse {
        let (expected, actual) = (try etcd.ask(request), try kvd.ask(request))
        guard expected == actual else { throw V3Difference(request, etcd: expected, kvd: actual) }
        return actual
    }

    /// Compares and cancels all watchers. Returns the number of their events.
    ///
    /// The last revisions must have put each key, and then deleted all. They show when a watcher is
    /// complete, which the progress responses of etcd 3.4 do not.
    func finish(compactRevision: Int64, lastPuts: [[UInt8]: Int64]) throws -> Int {
        var count = 0
        for (id, request) in requests.sorted(by: { $0.key < $1.key }) {
            let isLost = request.startRevision > 0 && request.startRevision < compactRevision
            let last = lastRevision(for: request, lastPuts)
            func isComplete(_ record: Record?) -> Bool {
                isLost
                    ? record?.compaction != nil : record?.events.last?.kv.modRevision ?? 0 >= last
            }
            for side in [etcd, kvd] {
                while !isComplete(side.records[id]) { _ = try side.receive() }
            }
            _ = try ask(.cancel(WatchCancelRequest(watchID: id)))
            try compare(id, request, compactRevision: compactRevision)
            count += kvd.records[id]?.events.count ?? 0
        }
        for side in [etcd, kvd] { side.stream.cancel() }
        return count
    }

    /// Returns 0 if the watcher gets no event at all.
    private func lastRevision(for request: WatchCreateRequest, _ puts: [[UInt8]: Int64]) -> Int64 {
        let range = KeyRange(key: request.key.isEmpty ? [0] : request.key, end: request.rangeEnd)
        guard let lastPut = puts.filter({ range.contains($0.key) }).values.max() else { return 0 }
        if !request.filters.contains(.noDelete) { return pair.revision }
        return request.filters.contains(.noPut) ? 0 : lastPut
    }

    private func compare(_ id: Int64, _ request: WatchCreateRequest, compactRevision: Int64) throws
    {
        let (expected, actual) = (etcd.records[id] ?? Record(), kvd.records[id] ?? Record())
        if actual.compaction != nil { pair.met["watch compacted", default: 0] += 1 }
        guard expected != actual else { return }
        // Known: etcd 3.4.23 drops the deletions of the compacted revision.
        var explained = actual
        explained.events.removeAll { $0.kind == .delete && $0.kv.modRevision == compactRevision }
        guard pair.version.hasPrefix("3.4."), expected == explained else {
            throw V3Difference(request, etcd: expected, kvd: actual)
        }
        pair.met["known: 3.4 drops the deletions of the compacted revision", default: 0] += 1
    }
}
