import CKvd

/// The last events of the store, one for each index. Their number and their memory are bounded.
///
/// The events are in chunks of 1024. Each chunk also has two hashes of every event's key
/// (`PathSignature`). A late watcher's first event is found by scanning these 12 bytes per event,
/// which takes about 100 µs for 100,000 events. A chunk that is often scanned in vain gets a
/// `PathFilter`, so that the watchers of a lost member can all come at once. Writes do not pay for
/// that. Copying the history is cheap.
package struct EventHistory: Sendable {
    fileprivate struct Chunk {
        static let capacity = 1024
        /// nil if the event was dropped.
        var events: [Event?] = []
        /// `PathSignature.exact`, plus `removalBit`.
        var exact: [UInt32] = []
        /// `PathSignature.ancestry`.
        var ancestry: [UInt64] = []
        /// The scans of the full chunk, from its start, that have found nothing.
        var missCount = 0
        var filter: PathFilter?

        init() {
            events.reserveCapacity(Self.capacity)
            exact.reserveCapacity(Self.capacity)
            ancestry.reserveCapacity(Self.capacity)
        }
    }

    /// Marks events that removed a directory. They also concern watchers below their key.
    private static let removalBit: UInt32 = 1 << 31

    private let eventsMax: Int
    private var bytesMax: Int
    private var chunks: [Chunk] = []
    /// The position of the oldest event in the first chunk.
    private var start = 0
    package private(set) var count = 0
    /// The sum of the events' `footprintBytes`.
    package private(set) var bytesCount = 0
    /// The index of the newest event, or the store's index if there is none.
    package private(set) var lastIndex: UInt64
    /// The chunks that searches have scanned.
    private(set) var scannedCount = 0

    /// The keys of the events before `oldestIndex`.
    package internal(set) var dropped: DroppedEventIndex

    /// The index of the oldest event.
    package var oldestIndex: UInt64 { lastIndex - UInt64(count) + 1 }

    init(
        eventsMax: Int, bytesMax: Int, keysMax: Int = DroppedEventIndex.keysMax, lastIndex: UInt64
    ) {
        precondition(eventsMax > 0 && bytesMax > 0 && keysMax > 0)
        self.eventsMax = eventsMax
        self.bytesMax = bytesMax
        self.lastIndex = lastIndex
        dropped = DroppedEventIndex(unknownThrough: lastIndex, keysMax: keysMax)
    }

    /// Adds the event of the next index, and drops the oldest ones that exceed the limits. The
    /// newest is always kept.
    mutating func append(_ event: Event) {
        precondition(event.index == lastIndex + 1, "each index has one event")
        if chunks.isEmpty || chunks[chunks.count - 1].events.count == Chunk.capacity {
            chunks.append(Chunk())
        }
        let signature = PathSignature(event.key)
        let last = chunks.count - 1
        chunks[last].events.append(event)
        chunks[last].exact.append(
            signature.exact | (event.removesDirectory ? Self.removalBit : 0))
        chunks[last].ancestry.append(signature.ancestry)
        lastIndex += 1
        count += 1
        bytesCount += event.footprintBytes
        dropExcess()
    }

    mutating func limit(toBytes bytesMax: Int) {
        self.bytesMax = bytesMax
        dropExcess()
    }

    @inline(__always)
    private mutating func dropExcess() {
        while count > eventsMax || (bytesCount > bytesMax && count > 1) { dropOldest() }
    }

    private mutating func dropOldest() {
        guard let event = chunks[0].events[start] else {
            preconditionFailure("events from `start` on are kept")
        }
        if start.isMultiple(of: Chunk.prefetchCount) { chunks[0].prefetch(after: start) }
        dropped.add(event)
        bytesCount -= event.footprintBytes
        chunks[0].events[start] = nil
        count -= 1
        start += 1
        if start == Chunk.capacity {
            chunks.removeFirst()
            start = 0
        }
    }

    /// The event of `index`; nil if it was dropped.
    package subscript(index: UInt64) -> Event? {
        guard index >= oldestIndex, index <= lastIndex else { return nil }
        let (chunk, slot) = position(of: index)
        return chunks[chunk].events[slot]
    }

    private func position(of index: UInt64) -> (chunk: Int, slot: Int) {
        let offset = start + Int(index - oldestIndex)
        return (offset / Chunk.capacity, offset % Chunk.capacity)
    }
}

// MARK: - Search

extension EventHistory {
    /// A watcher's filter for events.
    struct Query {
        let path: UnsafeRawBufferPointer
        let isRecursive: Bool
        fileprivate let signature: PathSignature
        /// The `exact` hashes of the path and everything above it; empty if there are too many.
        fileprivate let lineage: [UInt32]

        private static let lineageMax = 32

        init(path: UnsafeRawBufferPointer, isRecursive: Bool) {
            var lineage: [UInt32] = []
            signature = PathSignature(path) { hash in
                if lineage.count <= Self.lineageMax { lineage.append(hash) }
            }
            self.path = path
            self.isRecursive = isRecursive
            self.lineage = lineage.count <= Self.lineageMax ? lineage : []
        }

        /// Whether this past event matches: it is of the watched key, of a key below it if the
        /// query is recursive, or the removal of a directory above it. Hidden keys are not
        /// filtered.
        func matches(_ event: Event) -> Bool {
            if event.isRefresh { return false }
            let key = event.key
            if isRecursive ? StorePath.isAtOrBelow(key, path) : Bytes.equal(key, path) {
                return true
            }
            return event.removesDirectory && StorePath.isAtOrBelow(path, key)
        }

        @inline(__always)
        fileprivate func mayMatch(exact: UInt32, ancestry: UInt64) -> Bool {
            if exact & ~removalBit == signature.exact { return true }
            if isRecursive && ancestry & signature.ownBits == signature.ownBits { return true }
            return exact & removalBit != 0 && mayLieBelow(exact & ~removalBit)
        }

        private func mayLieBelow(_ exact: UInt32) -> Bool {
            lineage.isEmpty || lineage.contains(exact)
        }

        fileprivate func mayMatch(in filter: PathFilter) -> Bool {
            if filter.mayHave(signature.exact, as: .key) { return true }
            if isRecursive, filter.mayHave(signature.exact, as: .ancestor) { return true }
            guard filter.hasRemovedDirectories else { return false }
            return lineage.isEmpty || lineage.contains { filter.mayHave($0, as: .removedDirectory) }
        }
    }

    /// Returns the first event at or after `index` that matches. `index` must not be before
    /// `oldestIndex`.
    mutating func first(_ query: Query, from index: UInt64) -> Event? {
        precondition(index >= oldestIndex)
        guard index <= lastIndex else { return nil }
        var (chunk, slot) = position(of: index)
        while chunk < chunks.count {
            if chunks[chunk].filter.map(query.mayMatch(in:)) ?? true {
                scannedCount += 1
                if let event = chunks[chunk].first(query, from: slot) { return event }
                if slot == 0, chunks[chunk].lacksFilter { chunks[chunk].missed() }
            }
            chunk += 1
            slot = 0
        }
        return nil
    }
}

extension EventHistory.Chunk {
    fileprivate static let prefetchCount = 8
    /// Making a filter takes as long as about so many scans.
    private static let missesMax = 32

    fileprivate var lacksFilter: Bool { filter == nil && events.count == Self.capacity }

    fileprivate mutating func missed() {
        missCount += 1
        guard missCount == Self.missesMax else { return }
        var made = PathFilter()
        for case let event? in events where !event.isRefresh { made.add(event) }
        filter = made
    }

    /// The oldest events have left the processor's cache. This fetches the events of the group
    /// after the next, and the nodes of the next group.
    fileprivate func prefetch(after start: Int) {
        let (next, count) = (start + Self.prefetchCount, Self.prefetchCount)
        events.withUnsafeBufferPointer { events in
            guard let base = events.baseAddress, next + count <= events.count else { return }
            for slot in next..<next + count { events[slot]?.prefetchNodes() }
            if next + 2 * count <= events.count { kvd_prefetch_each(base + next + count, count) }
        }
    }

    fileprivate func first(_ query: EventHistory.Query, from start: Int) -> Event? {
        exact.withUnsafeBufferPointer { exact in
            ancestry.withUnsafeBufferPointer { ancestry in
                for slot in start..<exact.count
                where query.mayMatch(exact: exact[slot], ancestry: ancestry[slot]) {
                    if let event = events[slot], query.matches(event) { return event }
                }
                return nil
            }
        }
    }
}
