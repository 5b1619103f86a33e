internal import CKvd
package import V3Model

/// Yields the events of one version of the store in their order.
package struct ChangeCursor: IteratorProtocol, Sequence, Sendable {
    private let history: History
    private var position: Int
    /// The changes of the chunk that contains `position`.
    private var changes: [Change]

    init(_ history: History, at position: Int) {
        (self.history, self.position) = (history, position)
        changes = history.log.chunk(at: position).changes
    }

    /// The revision of the next event, or nil at the end.
    package var nextRevision: Int64? {
        position < history.end ? changes[position % ChunkedLog.chunkSize].main : nil
    }

    /// The number of events that are left.
    package var remainingCount: Int { history.end - position }

    package mutating func next() -> WatchEvent? {
        guard let change = nextChange() else { return nil }
        return WatchEvent(
            kind: change.isDeletion ? .delete : .put, kv: change.event,
            prevKv: prevKv(of: change))
    }

    mutating func nextChange() -> Change? { next(versionCount: 2) { $0.pointee } }

    /// Unlike a whole change, a record does not touch the version that it replaced.
    mutating func nextRecord() -> Record? { next(versionCount: 1) { Record($0.pointee) } }

    @inline(__always)
    private mutating func next<Value>(
        versionCount: Int, _ read: (UnsafePointer<Change>) -> Value
    ) -> Value? {
        guard position < history.end else { return nil }
        let offset = position % ChunkedLog.chunkSize
        let value = changes.withUnsafeBufferPointer { $0.baseAddress.map { read($0 + offset) } }
        position += 1
        if position % ChunkedLog.chunkSize == 0 {
            changes = history.log.chunk(at: position).changes
            prefetchVersions(count: versionCount)
        }
        return value
    }

    /// A change begins with its version and the replaced one.
    private func prefetchVersions(count: Int) {
        changes.withUnsafeBytes { bytes in
            for offset in stride(from: 0, to: bytes.count, by: MemoryLayout<Change>.stride) {
                kvd_prefetch_each(bytes.baseAddress?.advanced(by: offset), count)
            }
        }
    }

    /// As in etcd, this is the key at the revision before, unless that revision is compacted.
    private func prevKv(of change: Change) -> KeyValue? {
        guard change.main > history.compactRevision, change.replaced != nil else { return nil }
        var first = change
        while first.repeatsKey { first = history.log[first.previous] }
        return first.replaced
    }
}
