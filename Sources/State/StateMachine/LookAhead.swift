package import RaftModel
internal import V2Store
internal import V3Store

/// Starts to load the memory that the next entries will touch. Each write to a large store would
/// wait for several nodes in turn. A group that waits for them together takes a sixth less time.
///
/// It changes no state, so a wrong guess only wastes time.
package struct LookAhead {
    /// So many entries are worth one call, and what they touch fits the processor's cache.
    package static let groupCount = 16
    /// Fewer searches do not make up for their second run.
    private static let groupCountMin = 4
    /// The processor's cache holds a store with fewer keys.
    private static let keyCountMin = 2048

    /// They borrow the entries' bytes, and are empty between calls.
    private var v2Paths: [UnsafeRawBufferPointer] = []
    private var v3Keys: [UnsafeRawBufferPointer] = []

    package init() {}

    /// Prepares for the first `groupCount` entries.
    package mutating func prepare(_ state: MemberState, for entries: ArraySlice<Entry>) {
        prepare(state, count: entries.count) {
            entries[entries.startIndex + $0].data.withUnsafeBytes { $0 }
        }
        withExtendedLifetime(entries) {}
    }

    /// - Parameter data: returns the data of an entry, which must stay valid during this call.
    package mutating func prepare(
        _ state: MemberState, count: Int, data: (Int) -> UnsafeRawBufferPointer
    ) {
        guard count >= Self.groupCountMin,
            state.v2Store.tree.nodeCount + state.v3.store.keyCount >= Self.keyCountMin
        else { return }
        for index in 0..<min(count, Self.groupCount) { add(data(index)) }
        if v2Paths.count >= Self.groupCountMin { state.v2Store.prefetch(v2Paths) }
        if v3Keys.count >= Self.groupCountMin { state.v3.store.prefetch(v3Keys) }
        v2Paths.removeAll(keepingCapacity: true)
        v3Keys.removeAll(keepingCapacity: true)
    }

    private mutating func add(_ data: UnsafeRawBufferPointer) {
        guard data.first == 0x08 else {
            if let key = PlainPutEntry.likelyKey(in: data) { v3Keys.append(key) }
            return
        }
        // A request of v2 begins with its id, method and path: see `LogCommand`.
        var fields = OrderedFields(data)
        _ = (fields.varint(1), fields.bytes(2))
        if let path = fields.bytes(3) { v2Paths.append(path) }
    }
}
