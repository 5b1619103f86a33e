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

    mutating func nextChange() -> Change? {
        guard position < history.end else { return nil }
        let change = changes[position % ChunkedLog.chunkSize]
        position += 1
        if position % ChunkedLog.chunkSize == 0 {
            changes = history.log.chunk(at: position).changes
            prefetchVersions()
        }
        return change
    }

    /// Each event retains its two versions, which are the first words of a change.
    private func prefetchVersions() {
        changes.withUnsafeBytes { bytes in
            for offset in stride(from: 0, to: bytes.count, by: MemoryLayout<Change>.stride) {
                kvd_prefetch_each(bytes.baseAddress?.advanced(by: offset), 2)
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
